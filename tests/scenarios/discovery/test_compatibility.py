"""Every bootstrap mode with every etcd minor version: 15 form, 5 are rejected."""

import pytest

from tests.scenarios.discovery_setup import KINDS, LINES, version
from tests.scenarios.panels import etcdctl

MODES = ("static", "discovery_v2", "discovery_public", "discovery_v3", "dns_srv")
REJECTED = {
    ("discovery_v2", "3.7"): "v2_discovery_gone",
    ("discovery_public", "3.7"): "public_discovery_gone",
    ("discovery_v3", "3.4"): "v3_discovery_not_yet",
    ("discovery_v3", "3.5"): "v3_discovery_not_yet",
    ("dns_srv", "3.4"): "srv_needs_tls",
}
CELLS = [
    (mode, line, REJECTED.get((mode, line), "forms"))
    for mode in MODES
    for line in LINES
]


@pytest.mark.parametrize("host", KINDS)
@pytest.mark.parametrize(("mode", "line", "wanted"), CELLS)
def test_mode_and_version_form_or_are_rejected(
    discovery_panel, mode, line, wanted, host, name
):
    assert _try_create(discovery_panel, mode, host, line, name) == wanted


def test_each_unsupported_combination_has_its_own_reason(discovery_panel):
    grid = discovery_panel.driven.get("/discovery/modes/")["results"]
    reasons = {cell["reason"] for cell in grid if cell["reason"]}
    assert len(grid) == 20
    assert sum(bool(cell["reason"]) for cell in grid) == len(REJECTED) == len(reasons)


def _try_create(discovery_panel, mode, host, line, name) -> str:
    """Return "forms" if etcdctl confirms three members, or else the error code."""
    body = discovery_panel.body(mode, host, name, version=version(line))
    status, answer = discovery_panel.driven.ask("POST", "/clusters/", body)
    if status != 202:
        assert discovery_panel.driven.ask("GET", f"/clusters/{name}/")[0] == 404
        return answer["errors"]["bootstrap"][0]["code"]
    progress = discovery_panel.driven.ended(answer["operation"])
    assert progress["state"] == "succeeded", "\n".join(
        event["message"] for event in discovery_panel.driven.events(answer["operation"])
    )
    members = discovery_panel.driven.members(name)
    shown = {member["id"]: member["name"] for member in members}
    assert shown == etcdctl(line, members[0]["endpoint"])
    assert len(shown) == 3
    discovery_panel.driven.succeeded(discovery_panel.driven.delete(name))
    return "forms"
