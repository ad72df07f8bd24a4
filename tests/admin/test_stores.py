"""Discovery stores and their tokens in the admin site."""

import pytest
from django.contrib.admin.models import LogEntry
from django.urls import reverse

from clusters import actions
from clusters.core.discovery_config import StoreAccess
from clusters.core.request import StoreRequest
from clusters.core.text import say
from clusters.models import Cluster, DiscoveryToken, Observation, Operation, Store
from tests.admin.conftest import COMMAND_ACTOR, change_url, delete_url, end

LIST = reverse("admin:clusters_store_changelist")
ADD = reverse("admin:clusters_store_add")
TOKENS = reverse("admin:clusters_discoverytoken_changelist")
CLUSTERS = reverse("admin:clusters_cluster_changelist")
NEW_CLUSTER = reverse("admin:clusters_cluster_add")
EXTERNAL_URL = "http://10.0.0.5:2379"
CANARY = "canary-7c1e"
SECRETS = {
    name: f"{CANARY}-{name}" for name in ("password", "ca", "cert", "secret_key")
}


@pytest.fixture
def send(root, hosts):
    def press(**changes):
        once = root.get(ADD).value_of("once")
        return root.post(ADD, once=once, **{"name": "meet", "protocol": "v2"} | changes)

    return press


@pytest.fixture
def managed(hosts):
    request = StoreRequest(name="meet", host="docker", version="3.5.36")
    end(actions.create_managed_store(COMMAND_ACTOR, request))
    return Store.objects.get(name="meet")


@pytest.fixture
def external(db):
    request = StoreRequest(name="ours", protocol="v3", member_url=EXTERNAL_URL)
    return actions.add_external_store(COMMAND_ACTOR, request)


def test_managed_store_redirects_to_its_operation(send):
    page = send(
        host="docker",
        version="3.5.36",
        client_port="23790",
        peer_port="23800",
        network="etcd-net",
        volume="meeting",
        anonymous="on",
    )
    operation = Operation.objects.get()
    assert page.redirect_url == f"/operations/{operation.pk}/"
    assert (operation.actor_name, operation.via) == ("root", "admin")
    cluster = Cluster.objects.get()
    assert (cluster.serves, cluster.network, cluster.store_volume) == (
        "v2",
        "etcd-net",
        "meeting",
    )
    assert Store.objects.get().anonymous
    member = cluster.members.get()
    assert (member.client_port, member.peer_port) == (23790, 23800)


def test_double_submit_creates_one_store(root, send):
    once = root.get(ADD).value_of("once")
    answers = {"name": "meet", "protocol": "v2", "host": "docker", "version": "3.5.36"}
    first, again = (root.post(ADD, once=once, **answers) for _ in "12")
    assert first.redirect_url == again.redirect_url
    assert Store.objects.count() == 1


def test_external_store_is_saved_with_hidden_credentials(send, root):
    page = send(
        name="ours", protocol="v3", member_url=EXTERNAL_URL, user="panel", **SECRETS
    )
    assert page.redirect_url == LIST
    store = Store.objects.get()
    assert (store.member_url, store.created_by.username) == (EXTERNAL_URL, "root")
    assert store.access == StoreAccess(
        user="panel",
        password=f"{CANARY}-password",
        ca=f"{CANARY}-ca",
        cert=f"{CANARY}-cert",
        key=f"{CANARY}-secret_key",
    )
    for path in (LIST, change_url(store), delete_url(store)):
        shown = root.get(path)
        assert shown.status == 200
        assert CANARY not in shown.html


def test_rejected_form_does_not_echo_secrets(send):
    page = send(
        name="A B", protocol="v3", member_url=EXTERNAL_URL, user="panel", **SECRETS
    )
    assert page.error_at("name")
    assert CANARY not in page.html


@pytest.mark.guarantee
def test_a_typo_does_not_silently_drop_the_certificates(send):
    store = {"protocol": "v3", "member_url": EXTERNAL_URL}
    assert 'name="cleared-ca"' in send(name="A B", ca="PEM", **store).html
    page = send(name="ours", **store, **{"cleared-ca": "on"})
    assert "Enter it again" in page.error_at("ca")
    assert not Store.objects.exists()
    assert 'name="cleared-ca"' not in page.html


def test_mixing_managed_and_external_fields_is_a_field_error(send):
    page = send(name="ours", host="docker", member_url=EXTERNAL_URL)
    assert page.error_at("host").startswith("Only for a store that the panel runs")
    assert not Store.objects.exists()
    assert send(user="panel", password="x").error_at("member_url")


@pytest.mark.parametrize(
    ("wrong", "field"),
    [
        ({"host": "docker", "name": "A B"}, "name"),
        ({"host": "docker", "version": "3.6.17"}, "version"),
        (
            {"host": "docker", "version": "3.5.36", "client_port": "70000"},
            "client_port",
        ),
        ({"member_url": "10.0.0.5"}, "member_url"),
        ({"member_url": EXTERNAL_URL, "protocol": "v3", "cert": "x"}, "secret_key"),
    ],
)
def test_action_errors_are_shown_at_their_fields(send, wrong, field):
    page = send(**wrong)
    assert page.status == 200
    assert page.error_at(field)
    assert not Store.objects.exists()


def test_only_anonymous_access_is_editable(root, managed):
    page = root.get(change_url(managed))
    assert 'name="anonymous"' in page.html
    assert 'name="protocol"' not in page.html
    root.post(change_url(managed), anonymous="on", name="other", protocol="v3")
    managed.refresh_from_db()
    assert (managed.anonymous, managed.name, managed.protocol) == (True, "meet", "v2")


def test_managed_store_shows_its_addresses(root, managed):
    port = managed.cluster.members.get().client_port
    page = root.get(change_url(managed))
    assert "http://meet:2379" in page.text
    assert f"http://127.0.0.1:{port}" in page.text


def test_unusable_store_shows_the_reason(root, external):
    reason = {"reason": say("No answer.").as_json(), "code": "x"}
    Observation.keep("unusable", reason, store=external)
    assert "No answer." in root.get(change_url(external)).text
    assert "unusable" in root.get(LIST).text
    observations = root.get(reverse("admin:clusters_observation_changelist"))
    assert "ours" in observations.text


def test_list_action_requests_a_health_check(root, external):
    page = root.act(LIST, "look", external, follow=True)
    assert page.flash_messages == [("success", "Checking ours.")]


def test_managed_store_delete_requires_its_name(root, managed):
    page = root.get(delete_url(managed))
    assert "container meet" in page.text
    refused = root.post(delete_url(managed), confirm="x", confirmed="yes")
    assert refused.error_at("confirm").startswith("Type meet to confirm")
    page = root.post(delete_url(managed), confirm="meet", confirmed="yes")
    operation = Operation.objects.get(kind="delete")
    assert page.redirect_url == f"/operations/{operation.pk}/"
    assert Store.objects.exists()
    assert LogEntry.objects.filter(action_flag=3).count() == 1


def test_external_store_is_only_removed_from_the_panel(root, external):
    assert "The etcd itself is not changed" in root.get(delete_url(external)).text
    page = root.post(delete_url(external), confirm="ours", follow=True)
    assert page.flash_messages[0][1].startswith("Removed ours from the panel.")
    assert not Store.objects.exists()
    assert LogEntry.objects.filter(action_flag=3, object_repr="ours").exists()


def test_store_in_use_by_a_bootstrap_cannot_be_deleted(root, managed, ask):
    ask("shop")
    Cluster.objects.filter(name="shop").update(ticket={"store": "meet"})
    page = root.post(delete_url(managed), confirm="meet")
    assert "Members of shop are currently registering in meet." in page.text
    assert not Operation.objects.filter(kind="delete").exists()


def test_stores_cannot_be_deleted_in_bulk(root, external):
    assert "delete_selected" not in root.get(LIST).html
    root.act(LIST, "delete_selected", external, post="yes")
    assert Store.objects.exists()


def test_staff_permissions_are_enforced(staff, external):
    sam = staff("view_store")
    assert sam.get(LIST).status == 200
    assert sam.get(ADD).status == 403
    assert sam.post(delete_url(external), confirm="ours").status == 403
    assert sam.post(change_url(external), anonymous="on").status == 403
    assert Store.objects.filter(anonymous=False).exists()


# Clusters


def test_cluster_of_a_store_is_labeled_as_a_store(root, managed, idle):
    idle("shop")
    page = root.get(CLUSTERS)
    assert page.text.count("discovery store (v2)") == 1
    assert "discovery store (v2)" in root.get(change_url(managed.cluster)).text


def test_cluster_form_accepts_discovery_settings(root, managed, hosts):
    key = root.get(NEW_CLUSTER).value_of("key")
    answers = {"key": key, "name": "a", "size": 3, "hosts": ["docker"]}
    page = root.post(
        NEW_CLUSTER,
        **answers,
        version="3.5.36",
        bootstrap="discovery_v2",
        discovery_store="meet",
        extra_members="1",
    )
    assert page.redirect_url, page.text
    cluster = Cluster.objects.get(name="a")
    assert cluster.ticket["store"] == "meet"
    assert [m.role for m in cluster.members.all()] == ["voter"] * 3 + ["proxy"]
    assert "meet" in root.get(change_url(cluster)).text


def test_discovery_lists_are_split_on_spaces_and_commas(root, hosts):
    key = root.get(NEW_CLUSTER).value_of("key")
    answers = {"key": key, "name": "a", "size": 3, "hosts": ["docker"]}
    page = root.post(
        NEW_CLUSTER,
        **answers,
        bootstrap="dns_srv",
        discovery_domain="etcd.example",
        discovery_dns="external",
        discovery_name_servers="10.0.0.1, 10.0.0.2",
    )
    assert page.redirect_url, page.text
    servers = Cluster.objects.get().ticket["name_servers"]
    assert servers == ["10.0.0.1", "10.0.0.2"]


def test_discovery_errors_are_shown_at_their_fields(root, hosts):
    key = root.get(NEW_CLUSTER).value_of("key")
    answers = {"key": key, "name": "a", "size": 3, "hosts": ["docker"]}
    page = root.post(NEW_CLUSTER, **answers, bootstrap="dns_srv")
    assert page.error_at("discovery_domain").startswith("Enter the domain")
    page = root.post(
        NEW_CLUSTER, **answers, bootstrap="static", discovery_url=EXTERNAL_URL
    )
    assert page.error_at("discovery_url") == (
        "This setting does not apply to the mode static."
    )


# Tokens


@pytest.fixture
def token(managed):
    rows = [{"member_id": "a1", "name": "etcd1", "peer_urls": ["http://etcd1:2380"]}]
    return DiscoveryToken.objects.create(
        mode="discovery_v2",
        store=managed,
        place="meet",
        size=3,
        address="http://meet:2379/v2/keys/_etcd/registry/t",
        registrations=rows,
    )


def test_token_page_lists_registered_members(root, token):
    assert "1 of 3" in root.get(TOKENS).text
    page = root.get(change_url(token))
    assert "etcd1 a1 http://etcd1:2380" in page.text
    assert 'type="submit"' not in page.html.partition("content-main")[2]


def test_unused_token_can_be_revoked_only_once(root, token):
    page = root.act(TOKENS, "burn", token, follow=True)
    assert page.flash_messages == [("success", f"Revoked: {token.address}")]
    token.refresh_from_db()
    assert token.state == "burnt"
    page = root.act(TOKENS, "burn", token, follow=True)
    assert page.flash_messages[0][0] == "error"


def test_view_permission_cannot_revoke_a_token(staff, token):
    sam = staff("view_discoverytoken")
    sam.act(TOKENS, "burn", token)
    token.refresh_from_db()
    assert token.state == "fresh"
