"""Creating clusters with discovery-based bootstrap modes through the API."""

import pytest

from clusters.core.observed import HostFacts
from clusters.models import Cluster, Host, Observation, Operation, Store
from tests.api.test_errors import assert_problem

URL = "http://10.0.0.5:2379/v2/keys/discovery/6c007a14875d53d9bf0ef5a6fc0257c8"
BODY = {"name": "shop", "version": "3.5.36", "hosts": ["engine"]}


@pytest.fixture(autouse=True)
def engine(db):
    host = Host.objects.create(name="engine", kind="docker")
    facts = HostFacts(usable=True, versions=("3.5.36", "3.6.17", "3.7.4"))
    Observation.keep("usable", facts.as_json(), host=host)
    return host


@pytest.fixture
def discovery_store(api):
    body = {"name": "meet", "protocol": "v2", "host": "engine", "version": "3.5.36"}
    assert api.post("/discovery/stores/", body).status_code == 202
    Operation.objects.update(state="succeeded")
    return Store.objects.get()


def plan(api, **more):
    response = api.post("/clusters/?dry_run=true", BODY | more)
    assert response.status_code == 200, response.content
    return response.json()


def errors(api, **more):
    response = api.post("/clusters/", BODY | more)
    assert response.status_code == 400, response.content
    assert not Cluster.objects.filter(name="shop").exists()
    return {
        field: [found["code"] for found in each]
        for field, each in response.json()["errors"].items()
    }


def test_v2_discovery_with_extra_members_creates_proxies(api, discovery_store):
    body = BODY | {"bootstrap": "discovery_v2", "extra_members": 2}

    response = api.post("/clusters/", body | {"discovery": {"store": "meet"}})

    assert response.status_code == 202, response.content
    found = api.found("/clusters/shop/")
    assert [m["role"] for m in found["members"]] == ["voter"] * 3 + ["proxy"] * 2
    assert (found["meeting"]["store"], found["size"]) == ("meet", 3)
    assert api.found("/discovery/stores/meet/")["needed_by"] == ["shop"]


def test_plan_names_the_store_before_a_token_exists(api, discovery_store):
    found = plan(api, bootstrap="discovery_v2", extra_members=1)

    assert found["bootstrap"] == "discovery_v2"
    assert found["meeting_place"] == "meet"
    assert (found["discovery_url"], found["cluster_id"]) == ("", "")
    assert [m["id"] for m in found["members"]] == [""] * 4
    assert [m["role"] for m in found["members"]] == ["voter"] * 3 + ["proxy"]


def test_user_supplied_url_predicts_member_ids(api):
    found = plan(api, bootstrap="discovery_v2", discovery={"url": URL})

    assert found["discovery_url"] == URL
    assert found["meeting_place"] == "http://10.0.0.5:2379"
    assert found["cluster_id"]
    assert all(m["id"] for m in found["members"])


def test_dns_plan_lists_zone_records_and_addresses(api):
    found = plan(api, bootstrap="dns_srv", discovery={"domain": "etcd.example"})

    addresses = [m["address"] for m in found["members"]]
    assert len(set(addresses)) == 3
    assert found["meeting_place"] == "etcd.example"
    lines = "\n".join(found["zone_lines"])
    assert "_etcd-server-ssl._tcp.etcd.example." in lines
    for address in addresses:
        assert address in lines


@pytest.mark.parametrize(
    ("more", "field", "code"),
    [
        ({"bootstrap": "discovery_v2"}, "discovery.store", "store_missing"),
        (
            {"bootstrap": "discovery_v2", "discovery": {"store": "nix"}},
            "discovery.store",
            "store_unknown",
        ),
        (
            {"bootstrap": "discovery_v2", "discovery": {"url": "http://[::1]/v2"}},
            "discovery.url",
            "discovery_url_invalid",
        ),
        ({"bootstrap": "dns_srv"}, "discovery.domain", "domain_missing"),
        ({"discovery": {"token": "t"}}, "discovery.token", "discovery_field_unused"),
        ({"discovery": {"tokn": "t"}}, "discovery.tokn", "unknown_field"),
        ({"discovery": {"store": 7}}, "discovery.store", "invalid"),
        ({"discovery": {"addresses": "x"}}, "discovery.addresses", "not_a_list"),
        ({"discovery": "meet"}, "discovery", "invalid"),
        ({"discovery": None}, "discovery", "null"),
        ({"extra_members": "1"}, "extra_members", "invalid"),
        ({"extra_members": -1}, "extra_members", "extra_members_invalid"),
        ({"serves": "v2"}, "serves", "unknown_field"),
        ({"volume": "v"}, "volume", "unknown_field"),
    ],
)
def test_invalid_discovery_setting_is_a_field_error(api, more, field, code):
    found = errors(api, **more)

    assert code in found[field]


def test_unsupported_mode_is_rejected_with_the_matrix_reason(api):
    grid = api.found("/discovery/modes/")["results"]
    for cell in filter(lambda cell: cell["code"], grid):
        wanted = {"bootstrap": cell["mode"], "version": cell["version"], "tls": False}

        response = api.post("/clusters/", BODY | wanted)

        field_errors = assert_problem(response, 400, response.json()["code"])["errors"][
            "bootstrap"
        ]
        reported = [(found["code"], found["message"]) for found in field_errors]
        assert reported == [(cell["code"], cell["reason"])]


def test_unknown_bootstrap_mode_is_rejected(api):
    assert "bootstrap" in errors(api, bootstrap="nonsense")
