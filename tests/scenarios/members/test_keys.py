"""The keys of a managed cluster with TLS, on a real panel."""

import base64

from tests.scenarios.panels import ports
from tests.up.panels import until

CANARY = "planted-value-of-a-key"


def test_a_value_reaches_no_file_of_the_panel(embedded, name):
    embedded.succeeded(embedded.create(name, "local", size=1, tls=True, **ports(1)))
    keys = f"/clusters/{name}/keys"
    # A worker runs operations before its process for live reads has started.
    until(lambda: embedded.ask("GET", f"{keys}/")[0] == 200)
    assert embedded.get(f"{keys}/")["total"] == 0

    body = {"value": CANARY, "mod_revision": 0}
    for expected in (200, 409):
        assert embedded.ask("PUT", f"{keys}/value/?key=a", body)[0] == expected
    assert embedded.get(f"{keys}/value/?key=a")["value"] == CANARY
    (event,) = embedded.get(f"{keys}/watch/?revision=1&values=true")["events"]
    assert event["preview"] == CANARY

    home = embedded.panel.home.path
    # The members' data and its snapshots hold the value, of course.
    folders = {"hosts", "snapshots"}
    files = [
        file
        for file in home.rglob("*")
        if file.is_file() and file.relative_to(home).parts[0] not in folders
    ]
    assert any(file.suffix == ".log" for file in files)
    for planted in (CANARY.encode(), base64.b64encode(CANARY.encode())):
        assert not [file for file in files if planted in file.read_bytes()]
