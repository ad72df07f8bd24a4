"""Examine an external cluster before its connection settings are saved."""

from clusters.core.errors import Unavailable
from clusters.core.etcd.ids import as_hex
from clusters.core.external.examination import Examination, ExaminedEndpoint
from clusters.core.external.settings import ConnectionSettings
from clusters.core.text import say
from clusters.engine.external.survey import survey_cluster

_SECONDS = 5.0


def examine_cluster(settings: ConnectionSettings, expected_id: int = 0) -> Examination:
    """Return what the endpoints lead to, or raise a BackendError with the cause."""
    survey = survey_cluster(settings, _SECONDS, expected_id)
    if not survey.members:
        text = say("{name} does not answer.", name=settings.endpoints[0])
        raise Unavailable(text, code="member_down")
    reports = survey.reports.values()
    return Examination(
        cluster_id=as_hex(survey.cluster_id),
        members=survey.members,
        endpoints=tuple(
            ExaminedEndpoint(url=answer.url, route=answer.route)
            for answer in survey.answers
        ),
        versions=tuple(sorted({report.version for report in reports})),
        db_size=max(report.db_size for report in reports),
        has_tls=all(url.startswith("https:") for url in settings.endpoints),
        has_auth=any(report.wants_login for report in reports),
    )
