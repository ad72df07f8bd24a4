"""The defaults of a new cluster, on real etcd."""

import json
import urllib.request

import pytest

from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS
from tests.scenarios.changes import submit_and_wait
from tests.scenarios.discovery_setup import KINDS, LINES, version
from tests.support.plain import PLAIN
from tests.support.tls import tls_clients

PAGE = "http://site.example.org"
MODES = {
    "static": "3.7",
    "discovery_v2": "3.6",
    "discovery_public": "3.5",
    "discovery_v3": "3.7",
    "dns_srv": "3.7",
}


def allowed_origin(endpoint):
    """Read a key as a page does, and return the origin that may see the response."""
    request = urllib.request.Request(
        f"http://{endpoint}/v3/kv/range",
        data=json.dumps({"key": "AA=="}).encode(),
        headers={"Origin": PAGE, "Content-Type": "text/plain"},
    )
    with urllib.request.urlopen(request, timeout=60) as response:
        return response.headers["Access-Control-Allow-Origin"]


@pytest.mark.parametrize("host", KINDS)
@pytest.mark.parametrize(("mode", "line"), MODES.items())
def test_every_mode_forms_with_the_defaults(discovery_panel, name, host, mode, line):
    driven = discovery_panel.driven
    # The helper publishes the DNS records of a cluster with TLS.
    body = discovery_panel.body(mode, host, name, version=version(line), tls=True)
    body = {field: value for field, value in body.items() if field not in PLAIN}
    submit_and_wait(driven, "POST", "/clusters/", body)
    endpoints = [member["endpoint"] for member in driven.started(name)]
    page = driven.get(f"/clusters/{name}/")
    assert (page["tls_state"], page["options"], page["drift"]) == ("on", COMPACTION, [])
    assert driven.get(f"/clusters/{name}/auto-defragment/")["enabled"]
    files = tls_clients.issue(driven, name)
    done = tls_clients.etcdctl(line, endpoints, files, "put", "k", "v")
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("host", KINDS)
@pytest.mark.parametrize("line", LINES)
def test_a_plain_cluster_hides_its_responses_from_other_origins(
    discovery_panel, name, host, line
):
    driven = discovery_panel.driven
    body = discovery_panel.body("static", host, name, size=1, version=version(line))
    submit_and_wait(driven, "POST", "/clusters/", body)
    (member,) = driven.started(name)
    assert driven.get(f"/clusters/{name}/")["options"] == COMPACTION | NARROW_CORS
    assert allowed_origin(member["endpoint"]) is None

    accept = {"accept": ["breaks_quorum"], "confirm": name}
    reset = {"options": {"cors": None}} | accept
    submit_and_wait(driven, "POST", f"/clusters/{name}/options/", reset)
    assert allowed_origin(member["endpoint"]) == "*"
