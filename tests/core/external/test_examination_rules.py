"""The rules that turn the endpoints' answers into an examination."""

import pytest

from clusters.core.errors import BackendError
from clusters.core.etcd.v2_keys import V2Usage
from clusters.core.external.examination_rules import (
    Admission,
    build_examination,
    check_answers,
)
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.survey import EndpointAnswer, build_survey
from clusters.core.external.warnings import permission_warnings
from clusters.core.observed import ListedMember, MemberReport

pytestmark = pytest.mark.quick

ROOT = Admission(user="root", has_auth=True, is_root=True)


def answer(url, *advertised):
    """Return the answer of member 1 of a cluster whose members advertise these URLs."""
    members = tuple(
        ListedMember(id=number, name=f"m{number}", peer_urls=(), client_urls=(one,))
        for number, one in enumerate(advertised or [url], 1)
    )
    report = MemberReport(
        endpoint=url,
        reachable=True,
        linearizable=True,
        member_id=1,
        cluster_id=7,
        members=members,
    )
    return EndpointAnswer(url=url, report=report)


def examine(one):
    settings = ConnectionSettings(endpoints=(one.url,), user="root", password="pw")
    return build_examination(settings, build_survey([one]), ROOT)


@pytest.mark.parametrize(
    ("url", "codes"),
    [
        ("http://192.0.2.1:2379", ["password_over_http"]),
        ("http://etcd.test:2379", ["password_over_http"]),
        ("https://192.0.2.1:2379", []),
        ("http://localhost:2379", []),
        ("http://127.0.0.2:2379", []),
        ("http://[::1]:2379", []),
    ],
)
def test_password_over_http_beyond_loopback_is_a_warning(url, codes):
    assert [warning.code for warning in examine(answer(url)).warnings] == codes


def test_only_urls_that_name_a_host_are_offered_for_confirmation():
    useless = ("http://0.0.0.0:2379", "http://[::]:2379", "unix://etcd:1", "http://a:b")
    found = examine(answer("https://a:1", "http://m1:1", *useless, "http://etcd2:2379"))
    assert found.unconfirmed_urls == ("http://etcd2:2379",)


def test_single_members_with_equal_ids_are_told_apart_by_their_urls():
    check_answers([answer("http://a:1"), answer("http://alias:1", "http://a:1")])
    with pytest.raises(BackendError, match="different clusters"):
        check_answers([answer("http://a:1"), answer("http://b:1")])


@pytest.mark.parametrize("user", ["", "client"])
def test_a_common_name_may_have_to_become_a_user_first(user):
    one = answer("https://a:1")
    settings = ConnectionSettings(endpoints=(one.url,), user=user)
    weak = Admission(user="client", has_auth=True, is_root=False)
    found = build_examination(settings, build_survey([one]), weak)
    (warning,) = permission_warnings(found)
    assert "user grant-role client root" in str(warning.text)
    assert ("user add client --no-password" in str(warning.text)) == (not user)


@pytest.mark.parametrize(
    ("v2", "codes"),
    [(V2Usage(is_found=True), ["v2_keys"]), (V2Usage(), []), (None, [])],
)
def test_v2_keys_are_a_warning_that_needs_no_acceptance(v2, codes):
    one = answer("https://a:1")
    settings = ConnectionSettings(endpoints=(one.url,))
    found = build_examination(settings, build_survey([one]), ROOT, v2)
    assert [warning.code for warning in found.warnings] == codes
    assert permission_warnings(found) == ()
