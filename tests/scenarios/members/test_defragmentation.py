"""A full cluster on real etcd: automatic defragmentation, and a file's larger quota."""

import pytest

from clusters.etcd.compat import etcdrpc, open_client
from tests.scenarios.conftest import driven_panel
from tests.scenarios.panels import is_healthy, ports
from tests.support.plain import PLAIN
from tests.up.panels import until


@pytest.fixture(scope="module")
def api(tmp_path_factory):
    yield from driven_panel(tmp_path_factory.mktemp("defragmentation"), {})


def test_a_full_cluster_accepts_writes_again_under_another_leader(api):
    body = {
        **PLAIN,
        "name": "full",
        "hosts": ["local"],
        "size": 3,
        "version": "3.6",
        **ports(3),
    }
    body["options"] = {"quota_backend_bytes": "16Mi"}
    api.succeeded(api.ask("POST", "/clusters/", body)[1]["operation"])
    request = etcdrpc.PutRequest(key=b"large", value=bytes(500_000))
    with open_client("127.0.0.1", body["client_ports"][0], 30) as client:

        def put():
            return client.kvstub.Put.future(request, timeout=30).code().name

        def status():
            return client.maintenancestub.Status(etcdrpc.StatusRequest(), timeout=30)

        for key in "abc":
            client.put(key, "")
        until(put, holds=lambda code: code == "RESOURCE_EXHAUSTED")
        before = status()
        client.compact(before.header.revision, physical=True)
        # bbolt counts the pages as free only after later commits.
        for key in "abc":
            client.delete(key)
        setting = {"enabled": True, "min_size": "5MB"}
        assert api.ask("PUT", "/clusters/full/auto-defragment/", setting)[0] == 200

        until(put, 90, holds=lambda code: code == "OK")

        assert status().leader != before.leader

        until(put, holds=lambda code: code == "RESOURCE_EXHAUSTED")
        until(lambda: not is_healthy(api.get("/clusters/full/")))
        file = {
            "clusters": [{"name": "full", "options": {"quota_backend_bytes": "1GB"}}]
        }
        assert api.ask("POST", "/apply/", file)[0] == 202
        until(put, 90, holds=lambda code: code == "OK")
