"""Listing, reading, changing and deleting clusters through the API."""

from datetime import UTC, datetime

import pytest

from clusters.core.text import say
from clusters.models import Cluster, Member, Observation, Operation, SpaceSample


def record_health(name, status="healthy", **facts):
    cluster = Cluster.objects.get(name=name)
    Observation.keep(status, facts, cluster=cluster)


def test_without_clusters_the_list_is_empty(api):
    assert api.found("/clusters/") == {"results": [], "next": None}


def test_pagination_returns_every_cluster(api, create):
    for name in ("c", "a", "e", "b", "d"):
        create(name)

    names, address = [], "/clusters/?limit=2"
    while address:
        page = api.found(address.removeprefix("/api/v1"))
        assert len(page["results"]) <= 2
        names += [row["name"] for row in page["results"]]
        address = page["next"]

    assert names == ["a", "b", "c", "d", "e"]


def test_the_next_page_keeps_the_filter(api, create):
    for name in ("shop-1", "shop-2", "bank"):
        create(name)

    page = api.found("/clusters/?search=shop&limit=1")
    following = api.found(page["next"].removeprefix("/api/v1"))

    assert [row["name"] for row in page["results"]] == ["shop-1"]
    assert [row["name"] for row in following["results"]] == ["shop-2"]
    assert following["next"] is None


@pytest.mark.parametrize("search", ["%25", "_", "'", "\\", "%00"])
def test_a_search_is_taken_literally(api, create, search):
    create("a")

    response = api.get(f"/clusters/?search={search}")

    assert response.status_code in (200, 400)
    assert response.status_code == 400 or response.json()["results"] == []


def test_state_filter_matches_the_displayed_health_state(api, create):
    create("young")
    for name in ("well", "ill", "unseen", "going"):
        create(name).end()
    record_health("well")
    record_health("ill", "degraded")
    record_health("going")
    api.send("DELETE", "/clusters/going/?confirm=going")

    found = {
        state: [
            row["name"] for row in api.found(f"/clusters/?state={state}")["results"]
        ]
        for state in ("creating", "deleting", "healthy", "degraded", "unknown")
    }

    assert found == {
        "creating": ["young"],
        "deleting": ["going"],
        "healthy": ["well"],
        "degraded": ["ill"],
        "unknown": ["unseen"],
    }
    for state, (name,) in found.items():
        assert api.found(f"/clusters/{name}/")["verdict"]["state"] == state


@pytest.mark.parametrize(
    "query", ["limit=0", "limit=201", "limit=x", "state=fine", "page=2"]
)
def test_invalid_query_is_rejected(api, query):
    response = api.get(f"/clusters/?{query}")

    assert response.status_code == 400
    assert list(response.json()["errors"]) == [query.split("=")[0]]


def test_detail_includes_the_definition_and_endpoints(api, create):
    operation = create("shop", options={"pre_vote": True}).operation

    cluster = api.found("/clusters/shop/")

    assert cluster["size"] == 3
    assert cluster["hosts"] == ["local"]
    assert cluster["options"] == {"pre_vote": True}
    assert (cluster["quorum"], cluster["failures_survived"]) == (2, 1)
    assert cluster["etcdctl"].startswith("etcdctl --endpoints=")
    assert len(cluster["endpoints"]) == 3
    assert cluster["created_by"] == "ann"
    assert cluster["generation"] == 1
    assert cluster["operation"] == str(operation.pk)
    assert [each["id"] for each in cluster["operations"]] == [str(operation.pk)]
    assert cluster["verdict"]["state"] == "creating"


def test_health_summary_includes_cause_and_advice(api, create):
    create("shop").end()
    record_health(
        "shop",
        "degraded",
        what=say("{count} of {size} healthy", count=2, size=3).as_json(),
        why=say("etcd3 does not answer").as_json(),
        do=say("Look at its log.").as_json(),
        code="no_space",
        commands=["etcdctl defrag"],
        notes=[
            {
                "code": "auth_on",
                "what": say("There is a login.").as_json(),
                "do": None,
                "commands": [],
            }
        ],
    )

    assert api.found("/clusters/shop/")["verdict"] == {
        "state": "degraded",
        "what": "2 of 3 healthy",
        "why": "etcd3 does not answer",
        "do": "Look at its log.",
        "code": "no_space",
        "commands": ["etcdctl defrag"],
        "notes": [
            {"code": "auth_on", "what": "There is a login.", "do": "", "commands": []}
        ],
    }


def test_legacy_health_summary_has_no_code(api, create):
    create("shop").end()
    record_health("shop", "healthy", what=say("All is well.").as_json())

    summary = api.found("/clusters/shop/")["verdict"]

    assert (summary["what"], summary["code"]) == ("All is well.", "")
    assert (summary["commands"], summary["notes"]) == ([], [])


def test_member_ids_are_predicted_until_observed(api, create):
    create("shop").end()
    etcd1 = Member.objects.get(name="etcd1")
    Observation.keep(
        "started",
        {
            "id": "ade526d28b1f92f7",
            "is_leader": True,
            "version": "3.6.17",
            "db_size": 9,
        },
        member=etcd1,
    )

    members = api.found("/clusters/shop/members/")["results"]

    assert [m["name"] for m in members] == ["etcd1", "etcd2", "etcd3"]
    assert [m["id_is_predicted"] for m in members] == [False, True, True]
    assert members[0]["id"] == "ade526d28b1f92f7"
    assert (members[0]["is_leader"], members[0]["db_size"]) == (True, 9)
    assert members[1]["status"] == "unknown"
    assert members[1]["peer_urls"][0].startswith("http://")


@pytest.mark.parametrize("name", ["ghost", "No", "a_b", "%00", "x" * 300, "é"])
def test_unknown_cluster_is_not_found(api, name):
    for address in (f"/clusters/{name}/", f"/clusters/{name}/members/"):
        response = api.get(address)
        assert response.status_code == 404
        assert response.json()["code"] == "no_such_cluster"


# Changes


def test_pausing_repair_increments_the_generation(api, create):
    create("shop").end()

    response = api.send(
        "PATCH", "/clusters/shop/", {"hands_off": True, "generation": 1}
    )

    assert response.status_code == 200
    assert (response.json()["hands_off"], response.json()["generation"]) == (True, 2)


def test_stale_generation_is_a_conflict_with_the_difference(api, create):
    create("shop").end()
    api.send("PATCH", "/clusters/shop/", {"hands_off": True})

    response = api.send(
        "PATCH", "/clusters/shop/", {"hands_off": False, "generation": 1}
    )

    found = response.json()
    assert response.status_code == 409
    assert found["code"] == "stale_form"
    assert found["difference"]["generation"] == {"yours": 1, "now": 2}


def test_only_the_observed_cluster_id_can_be_accepted(api, create):
    create("shop").end()
    path = "/clusters/shop/accept-id/"
    assert api.post(path).json()["code"] == "other_id_not_seen"
    record_health("shop", "degraded", found_id="abc")
    assert api.found("/clusters/shop/")["found_id"] == "abc"

    refused = api.post(path, {"cluster_id": "def"})
    accepted = api.post(path, {"cluster_id": "abc"})

    assert (refused.status_code, refused.json()["found_id"]) == (409, "abc")
    assert accepted.status_code == 200
    assert accepted.json()["cluster_id"] == "abc"
    assert accepted.json()["found_id"] == ""
    assert api.post("/clusters/none/accept-id/").json()["code"] == "no_such_cluster"


@pytest.mark.parametrize(
    ("body", "field"),
    [
        ({}, "hands_off"),
        ({"hands_off": "yes"}, "hands_off"),
        ({"hands_off": True, "size": 5}, "size"),
        ({"hands_off": True, "generation": "1"}, "generation"),
        ([], "body"),
        (None, "hands_off"),
    ],
)
def test_invalid_patch_is_rejected(api, create, body, field):
    create("shop").end()

    response = api.send("PATCH", "/clusters/shop/", body)

    assert response.status_code == 400
    assert list(response.json()["errors"]) == [field]
    assert Cluster.objects.get().generation == 1


def test_delete_returns_202_with_the_operation_location(api, create):
    create("shop").end()

    response = api.send("DELETE", "/clusters/shop/?confirm=shop&generation=1")

    operation = Operation.objects.get(kind="delete")
    assert response.status_code == 202
    assert response.json() == {
        "operation": str(operation.pk),
        "cluster": "shop",
        "hosts": [],
    }
    assert response.headers["Location"] == f"/api/v1/operations/{operation.pk}/"


@pytest.mark.parametrize("query", ["", "?confirm=", "?confirm=other"])
def test_delete_requires_the_name_as_confirmation(api, create, query):
    create("shop").end()

    response = api.send("DELETE", f"/clusters/shop/{query}")

    assert response.status_code == 400
    assert response.json()["errors"]["confirm"][0]["code"] == "not_confirmed"
    assert not Operation.objects.filter(kind="delete").exists()


def test_delete_with_a_stale_generation_is_a_conflict(api, create):
    create("shop").end()

    response = api.send("DELETE", "/clusters/shop/?confirm=shop&generation=7")

    assert response.status_code == 409
    assert response.json()["code"] == "stale_form"


def test_delete_during_create_cancels_the_create(api, create):
    log = create("shop")

    response = api.send("DELETE", "/clusters/shop/?confirm=shop")

    assert response.status_code == 202
    assert response.json()["operation"] == log.id
    assert api.found(f"{log.path}/")["is_cancelling"]


def test_delete_is_replayed_after_the_cluster_is_deleted(api, create):
    create("shop").end()
    first = api.send("DELETE", "/clusters/shop/?confirm=shop", Idempotency_Key="k")
    Operation.objects.update(state="succeeded")
    Cluster.objects.all().delete()

    again = api.send("DELETE", "/clusters/shop/?confirm=shop", Idempotency_Key="k")
    other = api.send("DELETE", "/clusters/shop/?confirm=shop", Idempotency_Key="k2")

    assert (again.status_code, again.json()) == (202, first.json())
    assert other.status_code == 404


# Database size


def test_space_endpoint_returns_size_and_samples(api, create):
    create("shop").end()
    space = {"size": 300, "in_use": 100, "quota": 1000}
    record_health("shop", "healthy", space=space)
    row = Cluster.objects.get(name="shop")
    moment = datetime(2026, 1, 1, tzinfo=UTC)
    SpaceSample.objects.create(cluster=row, every=300, at=moment, size=290, in_use=90)

    body = api.found("/clusters/shop/space/")

    assert body == {
        **space,
        "is_quota_known": True,
        "free": 200,
        "compactable_bytes": None,
        "full_at": None,
        "compaction_note": "Auto-compaction is off: old revisions fill the database "
        "unless a client such as Kubernetes compacts them. Set "
        "auto_compaction_retention, for example to 1h.",
        "outlook": "",
        "day": [{"at": "2026-01-01T00:00:00Z", "size": 290, "in_use": 90}],
        "month": [],
    }


def test_space_is_unknown_before_the_first_health_check(api, create):
    create("shop").end()

    body = api.found("/clusters/shop/space/")

    assert (body["size"], body["quota"], body["day"]) == (None, None, [])
