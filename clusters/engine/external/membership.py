"""Make an external cluster's rows follow what etcd reports."""

from django.db import transaction

from clusters.core.etcd.ids import as_hex
from clusters.core.etcd.releases import Version
from clusters.core.external.expected_size import ExpectedSize
from clusters.core.external.survey import Survey
from clusters.models import Cluster, ExternalCluster


def store_survey(cluster: Cluster, survey: Survey) -> None:
    """Store the members, size, oldest version and cluster ID, also in `cluster`.

    The generation stays: it counts the changes that users make. Nothing is stored if
    one was made or a cluster ID accepted since `cluster` was read, or if no member
    listed the members.
    """
    if not survey.members:
        return
    listed = [member.as_json() for member in survey.members]
    versions = {Version.parse(r.version): r.version for r in survey.reports.values()}
    oldest = min(filter(None, versions), default=None)
    columns = {
        "size": sum(not member.is_learner for member in survey.members),
        "version": versions[oldest][:20] if oldest else cluster.version,
        "etcd_id": as_hex(survey.cluster_id),
    }
    is_same = all(getattr(cluster, name) == value for name, value in columns.items())
    if is_same and listed == cluster.external.listed_members:
        return
    with transaction.atomic():
        rows = Cluster.objects.filter(
            pk=cluster.pk, generation=cluster.generation, etcd_id=cluster.etcd_id
        )
        if not rows.update(**columns):
            return
        ExternalCluster.objects.filter(pk=cluster.pk).update(listed_members=listed)
    vars(cluster).update(columns)
    cluster.external.listed_members = listed


def store_expected_size(cluster: Cluster, expected: ExpectedSize) -> None:
    """Store it, unless a user or another check has changed it since it was read."""
    known, record = cluster.external.size_record, expected.as_json()
    if record == known or not expected.size:
        return
    rows = ExternalCluster.objects.filter(pk=cluster.pk)
    with transaction.atomic():
        if rows.select_for_update().values_list("size_record").first() == (known,):
            rows.update(size_record=record)
            cluster.external.size_record = record
