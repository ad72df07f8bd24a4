"""Safety snapshots of real members with authentication, through REST."""

import pytest

from tests.scenarios.changing import ask, endpoints
from tests.scenarios.meeting import KINDS, version
from tests.scenarios.test_login import FIRST, called, keys, set_login, turn_on

pytestmark = pytest.mark.guarantee


def rejected(driven, method, path, body=None):
    status, answer = driven.ask(method, path, body)
    assert status == 202, answer
    done = driven.ended(answer["operation"])
    assert (done["state"], done["can_skip_snapshot"]) == ("rejected", True), done
    return f"/operations/{done['id']}/retry/"


@pytest.mark.parametrize("host", KINDS)
def test_without_credentials_nothing_is_upgraded_or_deleted_unasked(met, host, name):
    driven, path = met.driven, f"/clusters/{name}/"
    body = met.body("static", host, name, version=version("3.5"))
    ask(driven, "POST", "/clusters/", body)
    endpoint = endpoints(driven, name)[0]
    called(endpoint, None, lambda client: client.put("key-1", "x"))
    called(endpoint, None, turn_on)

    upgrade = rejected(driven, "POST", f"{path}upgrade/", {"version": version("3.6")})
    assert driven.get(path)["version"] == version("3.5")
    delete = f"{path}?confirm={name}&snapshot=true"
    rejected(driven, "DELETE", delete)
    called(endpoint, FIRST, lambda client: client.put("key-2", "x"))
    assert keys(driven, name, FIRST) == {b"key-1", b"key-2"}
    assert set_login(driven, name, FIRST)[0] == 200
    ask(driven, "POST", f"{upgrade}?snapshot=false")
    assert driven.get(path)["version"] == version("3.6")
    ask(driven, "DELETE", delete)
    (final,) = driven.get(f"/snapshots/?cluster={name}")["results"]
    assert (final["reason"], final["expires_at"]) == ("before_delete", None)
    assert (final["keys"], final["is_there"]) == (2, False)
