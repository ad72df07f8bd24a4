"""Compare a drill's recovered data with the cluster, or with its recorded hash."""

from collections.abc import Callable

from clusters.backups.contents import read_last_revision
from clusters.core.backups.drill import DIFFERS, ComparedWith
from clusters.core.backups.manifest import Manifest
from clusters.core.errors import BackendError, PanelError
from clusters.core.keyspace.encoding import NUL
from clusters.core.keyspace.errors import REVISION_COMPACTED
from clusters.core.text import Text, say
from clusters.engine.drill.workspace import Workspace
from clusters.engine.keyspace.access import prepare_session
from clusters.engine.migration.comparison import read_stored_pages
from clusters.etcd.keyspace.digest import digest_keys, read_pages
from clusters.models import Cluster


def record_cluster_digest(work: Workspace, cluster: Cluster) -> None:
    """Hash the cluster's keys, once for each chosen revision."""
    if work.progress.why_not_compared:
        return
    try:
        with prepare_session(cluster)(NUL) as session:
            pages = read_pages(session, work.progress.revision)
            work.progress.cluster_digest = digest_keys(work.paced(pages)).sha256
        why = say(
            "The cluster was written to while the snapshot was taken, so the two "
            "cannot be compared key by key."
        )
    except PanelError as error:
        work.pace()
        why = say("The cluster could not be read: {why}", why=error.text)
        if error.code == REVISION_COMPACTED:
            why = say("The cluster has compacted that revision.")
    work.progress.why_not_compared = why.as_json()


def compare(
    work: Workspace, test: Callable[[Manifest], Manifest]
) -> tuple[ComparedWith, Text]:
    """Return what was compared, or raise BackendError for a difference.

    `test` returns a snapshot with the result of its test restore.
    """
    recovered, expected = work.recovered, work.progress.cluster_digest
    path, revision = work.folder.data(recovered.key), recovered.revision
    if expected and read_last_revision(path) <= revision:
        pages = read_stored_pages(path, recovered.sha256)
        if digest_keys(work.paced(pages)).sha256 != expected:
            raise _differs_error(recovered)
        return ComparedWith.CLUSTER, say(
            "All keys and values equal the cluster's at revision {revision}.",
            revision=revision,
        )
    why = Text.from_json(work.progress.why_not_compared)
    # The hash of a replayed snapshot is the replay's own, and not the cluster's.
    base = recovered if recovered.key == work.source.key else test(work.source)
    if not base.proof["same"]:
        return ComparedWith.NOTHING, say(
            "Only the snapshot's key count was compared, not keys and values. {why}",
            why=why,
        )
    if base.revision == revision:
        return ComparedWith.DIGEST, say(
            "All keys and values match the hash that the cluster reported at revision "
            "{revision}.",
            revision=revision,
        )
    return ComparedWith.NOTHING, say(
        "The snapshot matches the hash that the cluster reported at revision {base}. "
        "The changes from there to revision {revision} were not compared. {why}",
        base=base.revision,
        revision=revision,
        why=why,
    )


def _differs_error(recovered: Manifest) -> BackendError:
    return BackendError(
        say(
            "The recovered keys and values differ from the cluster's at revision "
            "{revision}.",
            revision=recovered.revision,
        ),
        code=DIFFERS,
        advice=say(
            "Take a new snapshot, which compares the members' data. When it has "
            "been copied, run the drill again."
        ),
    )
