"""Health checks of an external cluster whose member list changes."""

from clusters.core.errors import BackendError
from clusters.core.external.survey import EndpointAnswer
from clusters.core.observed import ListedMember, MemberReport
from clusters.core.text import say
from clusters.models import ExternalCluster
from tests.engine.external.surveys import check_with

_REFUSED = BackendError(say("Try again."), code="endpoint_refused")


def url_of(name):
    return f"http://127.0.0.{ord(name.lower())}:9"


def check_members(listed, *, down="", endpoints="", has_quorum=True, cluster_id=7):
    """Check the cluster `pg`, whose members are letters, and return its row.

    A capital is a learner, and "?" a voter that has never started. The panel has the
    endpoints of all started members, unless `endpoints` names others.
    """
    started = listed.lower().replace("?", "")
    members = tuple(
        ListedMember(
            id=ord(letter.lower()),
            name="" if letter == "?" else letter.lower(),
            peer_urls=(f"{url_of(letter)}0",),
            client_urls=() if letter == "?" else (url_of(letter),),
            is_learner=letter.isupper(),
        )
        for letter in listed
    )

    def answer(name):
        if name in down or name not in started:
            silent = MemberReport(endpoint="", reachable=False, error="refused")
            return EndpointAnswer(url=url_of(name), report=silent, problem=_REFUSED)
        report = MemberReport(
            endpoint="",
            reachable=True,
            linearizable=has_quorum and name in listed,
            is_learner=name not in listed,
            cluster_id=cluster_id,
            member_id=ord(name),
            leader_id=members[0].id,
            version="3.5.36",
            revision=7,
            members=members,
        )
        return EndpointAnswer(url=url_of(name), report=report)

    answers = [answer(name) for name in endpoints or started]
    rows = ExternalCluster.objects.filter(cluster__name="pg")
    rows.update(endpoints=[one.url for one in answers])
    return check_with("pg", answers)
