"""The calls that examine an external cluster before it is connected. None writes.

This module loads gRPC, so import it where a call is made.
"""

from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from dataclasses import replace

from clusters.core.errors import BackendError
from clusters.core.etcd.access import MemberAccess
from clusters.core.etcd.tls_failure import TlsFailure
from clusters.core.external import endpoint_errors as errors
from clusters.core.external.examination_rules import Admission
from clusters.core.external.survey import EndpointAnswer
from clusters.core.observed import MemberReport
from clusters.etcd.auth import try_login
from clusters.etcd.auth_detection import probe_auth_enabled
from clusters.etcd.auth_errors import CREDENTIALS_REJECTED, is_auth_failed
from clusters.etcd.compat import grpc
from clusters.etcd.connection import client_arguments
from clusters.etcd.external.channel import EndpointClient
from clusters.etcd.external.diagnosis import diagnose, serves_peers
from clusters.etcd.external.identity import OtherClusterError, has_root_role
from clusters.etcd.external.probe import user_name
from clusters.etcd.external.survey import probe_endpoints, search_members

_DROPPED = {"unavailable", TlsFailure.REFUSED.value}
# Enough to notice a balancer; only then is it searched thoroughly.
_TRIAL_DIALS_PER_MEMBER = 2


def probe_without_password(
    accesses: Mapping[str, MemberAccess], seconds: float, expected_id: int
) -> tuple[EndpointAnswer, ...]:
    """Probe the endpoints, to learn their clusters before a password is sent."""
    anonymous = {
        url: replace(access, credentials=replace(access.credentials, login=None))
        for url, access in accesses.items()
    }
    answers = probe_endpoints(anonymous, seconds, expected_id)
    # A load balancer may have forwarded the connection to a member that is down.
    dropped = {a.url: anonymous[a.url] for a in answers if _was_dropped(a.report)}
    again = {a.url: a for a in probe_endpoints(dropped, seconds, expected_id)}
    return tuple(again.get(answer.url, answer) for answer in answers)


def _was_dropped(report: MemberReport) -> bool:
    return not report.reachable and report.error in _DROPPED


def find_routes(
    accesses: Mapping[str, MemberAccess],
    answers: tuple[EndpointAnswer, ...],
    seconds: float,
) -> tuple[EndpointAnswer, ...]:
    """Recognize peer ports, and add the further members behind load balancers."""

    def search(answer: EndpointAnswer) -> EndpointAnswer:
        access = accesses[answer.url]
        if answer.problem is None and serves_peers(access, seconds):
            return replace(answer, problem=errors.peer_port_error(answer.url))
        trial = search_members(access, answer, seconds, _TRIAL_DIALS_PER_MEMBER)
        is_partial = 1 < len(trial.reports) < len(answer.report.members)
        return search_members(access, answer, seconds) if is_partial else trial

    with ThreadPoolExecutor(max_workers=len(answers)) as threads:
        return tuple(threads.map(search, answers))


def check_admission(
    access: MemberAccess, report: MemberReport, seconds: float
) -> Admission:
    """Return what the member that gave `report` allows the credentials to do."""
    url, user = access.client.url, user_name(access)
    with closing(EndpointClient(access, report.cluster_id)) as client:
        try:
            is_root = has_root_role(client.maintenancestub, seconds)
        except OtherClusterError as error:
            raise errors.mixed_backends_error(url) from error
        except grpc.RpcError as error:
            if is_auth_failed(str(error.details())):
                raise errors.login_refused_error(url, user) from error
            raise diagnose(access, error, seconds) from error
        has_auth = report.wants_login or not is_root
        has_auth |= bool(client.auth_interceptor and client.auth_interceptor.is_wanted)
    has_auth = has_auth or _is_auth_enabled(access, report, seconds)
    return Admission(user=user, has_auth=has_auth, is_root=is_root)


def _is_auth_enabled(
    access: MemberAccess, report: MemberReport, seconds: float
) -> bool:
    """Return whether authentication is on although no call needed a password.

    That happens if the client certificate names a user with the root role.
    """
    address, login, trust = client_arguments(access)
    if trust is None or not trust.cert:
        return False
    if login is None or not report.serves:
        return probe_auth_enabled(report, address, seconds, trust)
    try:
        try_login(address, login, seconds, trust)
    except BackendError as error:
        if error.code == CREDENTIALS_REJECTED:
            raise errors.login_refused_error(access.client.url, login.user) from error
        return error.code == "login_too_weak"
    return True
