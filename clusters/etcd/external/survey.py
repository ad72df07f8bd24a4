"""Probe the endpoints of an external cluster."""

from collections.abc import Mapping

from clusters.core.etcd.access import MemberAccess
from clusters.core.external.survey import EndpointAnswer
from clusters.etcd.connection import EtcdConnection


def probe_endpoints(
    accesses: Mapping[str, MemberAccess], seconds: float
) -> tuple[EndpointAnswer, ...]:
    """Probe the endpoints, given by URL, concurrently; never raise."""
    reports = EtcdConnection(accesses.__getitem__).probe_all(list(accesses), seconds)
    return tuple(EndpointAnswer(url=url, report=reports[url]) for url in accesses)
