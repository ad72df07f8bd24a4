"""Which repair steps `diagnose` offers."""

from dataclasses import replace

import pytest

from clusters.core.diagnose.judgment import judge_cluster
from clusters.core.diagnose.observation import Observation, build_facts
from clusters.core.diagnose.repairs import with_repairs
from clusters.core.external.endpoint_errors import refused_error
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.survey import EndpointAnswer, build_survey
from clusters.core.observed import ListedMember, MemberReport

pytestmark = pytest.mark.quick


def serving(number, cluster_id, size):
    members = tuple(
        ListedMember(
            id=n,
            name=f"m{n}",
            peer_urls=(f"http://127.0.0.{n}:2380",),
            client_urls=(f"http://127.0.0.{n}:2379",),
        )
        for n in range(1, size + 1)
    )
    report = MemberReport(
        endpoint="",
        reachable=True,
        linearizable=True,
        member_id=number,
        cluster_id=cluster_id,
        version="3.7.4",
        members=members,
    )
    return EndpointAnswer(url=f"http://127.0.0.{number}:2379", report=report)


def diagnose(*answers):
    settings = ConnectionSettings(endpoints=tuple(one.url for one in answers))
    seen = Observation(settings=settings, survey=build_survey(answers), now=0)
    return with_repairs(judge_cluster(seen, build_facts(seen)), seen, None, (), ())


def test_a_left_out_member_is_added_again_and_never_restarted():
    url, silent = "http://127.0.0.2:2379", MemberReport(endpoint="", reachable=False)
    left_out = EndpointAnswer(url=url, report=silent, problem=refused_error(url))
    report = diagnose(serving(1, 7, 1), left_out)
    assert [finding.code for finding in report.findings] == ["not_a_member"]
    assert [step.name for step in report.repairs[0].steps] == ["add-1", "promote-1"]


@pytest.mark.parametrize("order", [1, -1])
def test_old_members_that_serve_are_a_split_brain_without_steps(order):
    report = diagnose(*[serving(1, 7, 1), serving(2, 8, 3), serving(3, 8, 3)][::order])
    assert [finding.code for finding in report.findings] == ["split_brain"]
    assert report.repairs == ()


def test_a_full_database_is_cured_only_after_a_member_is_back():
    one, url = serving(1, 7, 3), "http://127.0.0.3:2379"
    full = replace(one.report, db_size=2**30, quota=2**30, alarms=("NOSPACE",))
    silent = MemberReport(endpoint="", reachable=False)
    down = EndpointAnswer(url=url, report=silent, problem=refused_error(url))
    report = diagnose(replace(one, report=full), down)
    assert str(report.findings[0].advice).startswith("Bring back all members first")
