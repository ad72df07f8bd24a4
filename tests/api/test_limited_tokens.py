"""Limited API tokens: what request bodies, shared objects and deletions must not undo.

tests/web/test_token_matrix.py covers every route.
"""

import pytest

from clusters import actions
from clusters.actions.external.examination import authorize_tunnel
from clusters.actions.submission import AccessLevel, authorize
from clusters.core.errors import NotFoundError, PanelError, SpecError
from clusters.models import ApiToken, Cluster, DiscoveryToken, Silence, Store
from clusters.queries.account_details import api_tokens
from tests.api.conftest import ApiClient
from tests.support import builders
from tests.support.accounts.limited_tokens import OTHER, OWN, store_cluster, token_actor
from tests.support.alerts.stored_alerts import store_alert, store_silence


@pytest.fixture
def own(user):
    user.is_superuser = True
    user.save()
    return store_cluster(OWN, 20_000)


@pytest.fixture
def other(own):
    return store_cluster(OTHER, 21_000)


@pytest.fixture
def limited(other):
    return ApiClient(actions.create_token("ann", "ci", clusters=[OWN]))


def refusal(response):
    return response.status_code, response.json()["code"]


def test_a_token_has_no_limits_by_default(token):
    stored = ApiToken.objects.get()
    assert not stored.is_limited
    assert not stored.load_scope().is_limited


@pytest.mark.parametrize("names", [[], ["nowhere"], [OWN, "a\x00"], [OWN] * 201])
def test_invalid_clusters_create_no_token(own, names):
    with pytest.raises(SpecError) as refused:
        actions.create_token("ann", "ci", clusters=names)
    assert refused.value.problems[0].field == "clusters"
    assert not ApiToken.objects.exists()


def test_the_token_list_names_only_clusters_that_exist(user, other):
    actions.create_token("ann", "ci", clusters=[OWN, OTHER], read_only=True)
    other.cluster.delete()
    builders.cluster_row(OTHER, first_port=22_000)
    (row,) = api_tokens(user.pk)
    assert (row.read_only, row.clusters) == (True, (OWN,))


@pytest.mark.parametrize("limits", [{"read_only": True}, {"clusters": [OWN]}])
def test_a_limited_token_of_an_admin_manages_nothing(user, own, limits):
    actor = token_actor(user, **limits)
    for attempt in (
        lambda: actions.new_api_token(actor, "wider"),
        lambda: actions.revoke_api_token(actor, actor.token.token_key),
        lambda: authorize(actor, AccessLevel.MANAGE_HOSTS),
        lambda: authorize(actor, AccessLevel.MANAGE_USERS),
        lambda: authorize_tunnel(actor),
    ):
        with pytest.raises(PanelError) as refused:
            attempt()
        codes = {"token_read_only", "token_limited", "superuser_needed"}
        assert refused.value.code in codes
    assert ApiToken.objects.count() == 1


def test_authorize_takes_a_cluster_or_its_name(user, own, other):
    actor = token_actor(user, clusters=[OWN])
    authorize(actor, cluster=OWN)
    authorize(actor, cluster=own.cluster)
    for cluster in (OTHER, other.cluster, "no\x00name"):
        with pytest.raises(NotFoundError):
            authorize(actor, cluster=cluster)


def test_no_action_starts_an_operation_of_another_cluster(user, other):
    actor = token_actor(user, clusters=[OWN])
    for attempt in (
        lambda: actions.take_snapshot(actor, OTHER),
        lambda: actions.create_cluster(actor, builders.request("third")),
    ):
        with pytest.raises(PanelError) as refused:
            attempt()
        assert refused.value.code == "token_limited"
    assert Cluster.objects.count() == 2


def test_another_cluster_looks_like_a_missing_one(limited, other):
    def read():
        return limited.get(f"/clusters/{OTHER}/", X_Request_ID="1").json()

    hidden = read()
    other.cluster.delete()
    assert read() == hidden


@pytest.mark.parametrize("query", ["", "?dry_run=true"])
def test_its_own_snapshot_cannot_become_a_new_cluster(limited, own, query):
    path = f"/snapshots/{own.snapshot.pk}/restore/{query}"
    assert refusal(limited.post(path, {"name": "copy"})) == (403, "token_limited")


def test_a_delete_can_be_followed_to_its_end(limited, own, user):
    deletion = limited.send("DELETE", f"/clusters/{OWN}/?confirm={OWN}").json()
    second = ApiClient(actions.create_token("ann", "second", clusters=[OWN]))
    own.cluster.delete()

    path = f"/operations/{deletion['operation']}/"
    assert limited.found(path)["kind"] == "delete"
    assert second.get(path).status_code == 404
    assert limited.get(f"/operations/{own.operation.pk}/").status_code == 404
    assert limited.found("/snapshots/")["results"] == []


def test_a_cluster_shows_no_operation_of_an_earlier_one_of_its_name(limited, own, api):
    builders.operation_row(OWN, state="succeeded", cluster=None)
    assert len(api.found(f"/clusters/{OWN}/")["operations"]) == 2
    (row,) = limited.found(f"/clusters/{OWN}/")["operations"]
    assert row["id"] == str(own.operation.pk)


def test_an_idempotency_key_returns_no_operation_of_an_earlier_cluster(own, api):
    path = f"/clusters/{OWN}/snapshots/"
    assert api.post(path, Idempotency_Key="k").status_code == 202
    own.cluster.delete()
    builders.cluster_row(OWN, first_port=22_000)
    limited = ApiClient(actions.create_token("ann", "ci", clusters=[OWN]))
    assert limited.post(path, Idempotency_Key="k").status_code == 422


def test_a_cursor_cannot_name_an_object_of_another_cluster(limited, other):
    assert limited.get(f"/operations/?before={other.operation.pk}").status_code == 400
    assert limited.get(f"/snapshots/?before={other.snapshot.pk}").status_code == 400


def test_a_shared_alert_names_no_other_cluster(limited, api):
    alert = store_alert(
        "host_down", OTHER, cause=f"{OTHER} is affected.", cluster_names=[OWN, OTHER]
    )
    assert OTHER in api.get(f"/alerts/{alert.pk}/").text
    assert limited.found(f"/alerts/{alert.pk}/")["clusters"] == [OWN]
    assert len(limited.found(f"/alerts/?cluster={OWN}")["results"]) == 2
    assert limited.found(f"/alerts/?cluster={OTHER}")["results"] == []
    for path in ("/api/v1/alerts/", f"/api/v1/alerts/{alert.pk}/", "/metrics"):
        assert OTHER not in limited.client.get(path).text


def test_metrics_count_only_its_clusters(limited):
    text = limited.client.get("/metrics").text
    assert 'etcdpanel_operations{state="failed"} 1.0' in text
    assert 'etcdpanel_alerts_firing{rule="member_down",severity="warning"} 1.0' in text
    assert f'etcdpanel_cluster_members{{cluster="{OWN}"}} 3.0' in text
    for family in ("host_", "destination_", "notification_"):
        assert f"etcdpanel_{family}" not in text


def test_service_discovery_has_its_members(limited):
    groups = limited.found("/prometheus/targets/")
    assert [group["labels"]["cluster"] for group in groups] == [OWN] * 3


def test_a_silence_must_name_one_of_its_clusters(limited):
    def create(**fields):
        return limited.post("/silences/", {"duration": "1h", **fields})

    assert refusal(create()) == (403, "token_limited")
    assert refusal(create(host="docker")) == (403, "token_limited")
    assert refusal(create(cluster=OTHER)) == (400, "no_such_cluster")
    assert Silence.objects.count() == 2
    created = create(cluster=OWN).json()
    assert limited.post(f"/silences/{created['id']}/expire/").status_code == 200
    assert limited.post(f"/silences/{store_silence().pk}/expire/").status_code == 404


def test_a_read_only_token_gets_no_address_of_an_unused_discovery_token(api):
    store = Store.objects.create(
        name="s", protocol="v3", member_url="http://127.0.0.1:1"
    )
    token = DiscoveryToken.objects.create(
        mode="discovery_v3", store=store, size=3, state="fresh", address="unused-one"
    )
    read_only = ApiClient(actions.create_token("ann", "ci", read_only=True))
    for path in ("tokens/", f"tokens/{token.pk}/", "stores/s/"):
        assert "unused-one" in api.get(f"/discovery/{path}").text
        assert "unused-one" not in str(read_only.found(f"/discovery/{path}"))
