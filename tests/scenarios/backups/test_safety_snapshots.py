"""Safety snapshots of real members with authentication, through REST."""

import pytest

from tests.scenarios.backups.test_authentication import (
    FIRST,
    call_member,
    enable_authentication,
    keys,
    set_login,
)
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.discovery_setup import KINDS, version

pytestmark = pytest.mark.guarantee


def rejected(driven, method, path, body=None):
    status, answer = driven.ask(method, path, body)
    assert status == 202, answer
    done = driven.ended(answer["operation"])
    assert (done["state"], done["can_skip_snapshot"]) == ("rejected", True), done
    return f"/operations/{done['id']}/retry/"


def failed_delete(discovery_panel, host, name):
    """Try to delete a cluster without credentials, and return the retry path."""
    driven = discovery_panel.driven
    body = discovery_panel.body("static", host, name, size=1, version=version("3.6"))
    submit_and_wait(driven, "POST", "/clusters/", body)
    (endpoint,) = endpoints(driven, name)
    call_member(endpoint, None, lambda client: client.put("key-1", "x"))
    call_member(endpoint, None, enable_authentication)
    retry = rejected(
        driven, "DELETE", f"/clusters/{name}/?confirm={name}&snapshot=true"
    )
    call_member(endpoint, FIRST, lambda client: client.put("key-2", "x"))
    assert keys(driven, name, FIRST) == {b"key-1", b"key-2"}
    return retry


def snapshots(driven, name):
    return [s for s in driven.get("/snapshots/")["results"] if s["cluster"] == name]


@pytest.mark.parametrize("host", KINDS)
def test_a_retried_delete_takes_its_final_snapshot(discovery_panel, host, name):
    retry = failed_delete(discovery_panel, host, name)
    assert set_login(discovery_panel.driven, name, FIRST)[0] == 200
    submit_and_wait(discovery_panel.driven, "POST", retry)
    (final,) = snapshots(discovery_panel.driven, name)
    assert (final["reason"], final["expires_at"]) == ("before_delete", None)
    assert (final["keys"], final["is_there"]) == (2, False)


def test_delete_can_continue_without_its_snapshot(discovery_panel, name):
    retry = failed_delete(discovery_panel, "local", name)
    submit_and_wait(discovery_panel.driven, "POST", f"{retry}?snapshot=false")
    assert discovery_panel.driven.ask("GET", f"/clusters/{name}/")[0] == 404
    assert snapshots(discovery_panel.driven, name) == []
