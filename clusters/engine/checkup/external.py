"""Read the evidence of a connected cluster."""

from dataclasses import replace

from clusters.core.advice.evidence import (
    Evidence,
)
from clusters.engine import wiring
from clusters.engine.checkup.endpoints import read_evidence
from clusters.engine.checkup.history import CALL_SECONDS
from clusters.engine.external.survey import survey_cluster
from clusters.models import Cluster


def read_external_evidence(cluster: Cluster, before: Evidence, now: float) -> Evidence:
    settings, members = cluster.external.to_settings(), cluster.external.members
    survey = survey_cluster(
        settings, CALL_SECONDS, int(cluster.etcd_id or "0", 16), members
    )
    access_at = wiring.external_access(settings)
    accesses = {url: access_at(url) for url in settings.endpoints}
    survey = replace(survey, members=survey.members or members)
    return read_evidence(settings, accesses, survey, before, now)
