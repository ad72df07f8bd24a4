"""Survey an external cluster from this worker."""

from collections.abc import Sequence
from dataclasses import replace

from clusters.core.external.members import ExternalMember
from clusters.core.external.settings import ConnectionSettings
from clusters.core.external.survey import Survey, build_survey
from clusters.engine import wiring
from clusters.engine.probes import PROBE_TIMEOUT
from clusters.etcd.channels import ChannelPool
from clusters.etcd.external.survey import probe_endpoints


def survey_cluster(
    settings: ConnectionSettings,
    seconds: float = PROBE_TIMEOUT,
    expected_id: int = 0,
    known: Sequence[ExternalMember] = (),
    channels: ChannelPool | None = None,
    *,
    is_periodic: bool = False,
) -> Survey:
    """Probe every endpoint, and match the answers to members."""
    access_at = wiring.external_access(settings)
    accesses = {
        url: replace(access_at(url), is_periodic=is_periodic)
        for url in settings.endpoints
    }
    answers = probe_endpoints(accesses, seconds, expected_id, known, channels)
    return build_survey(answers, expected_id, known)
