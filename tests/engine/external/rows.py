"""Store a running cluster as an external one, without an operation."""

from clusters.core.external.settings import ConnectionSettings
from clusters.core.spec import HostKind
from clusters.engine.external.membership import store_survey
from clusters.engine.external.survey import survey_cluster
from clusters.models import Cluster, ExternalCluster


def store_external(name: str, settings: ConnectionSettings) -> Cluster:
    cluster = Cluster.objects.create(name=name, size=0, host_kind=HostKind.EXTERNAL)
    external = ExternalCluster(cluster=cluster)
    external.set_settings(settings)
    external.save()
    store_survey(cluster, survey_cluster(settings, seconds=10))
    return Cluster.objects.get(pk=cluster.pk)
