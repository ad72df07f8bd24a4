"""The rules of a migration that both a request and its operation apply."""

from collections.abc import Iterator

from clusters.core.advice.evidence import Evidence
from clusters.core.backups.history import History
from clusters.core.backups.manifest import get_snapshot_id
from clusters.core.backups.restore_settings import raised_quota
from clusters.core.errors import Problem, warning_problem
from clusters.core.etcd.releases import is_newer_line
from clusters.core.etcd.v2_keys import MIGRATION_ADVICE
from clusters.core.spec import ClusterSpec
from clusters.core.text import NOTHING, join_sentences, say, say_count
from clusters.core.tls_state import TlsMode

TARGET_HAS_KEYS, LEASES_RENEWED = "target_has_keys", "leases_renewed"
FINISHED, LOCKED_OUT = "migration_finished", "target_locked_out"
UNCOPIED, USERS_UNCOPIED = "late_writes_uncopied", "late_users_uncopied"
COPY_KEYS = say("To copy only some keys into a cluster, use `etcdpanel key copy`.")


def application_problems(evidence: Evidence) -> Iterator[Problem]:
    """Yield the reasons why the source's clients rule out a migration."""
    if evidence.has_kubernetes or evidence.has_openshift:
        text = say(
            "Kubernetes stores its objects in this cluster. Its installer manages "
            "etcd's members and certificates, so the cluster must stay with it."
        )
        text = join_sentences(text, COPY_KEYS)
        yield Problem(field="name", code="kubernetes_cluster", text=text)
    if evidence.v2 and evidence.v2.is_found:
        text = say(
            "{first} {then}", first=evidence.v2.describe(), then=MIGRATION_ADVICE
        )
        yield Problem(field="name", code="v2_clients", text=text)


def reset_problems(
    name: str, history: History, *, lost_revision: int = 0
) -> Iterator[Problem]:
    """Yield an error if the source has lost data, and nobody has accepted that.

    `lost_revision` is that of the rehearsal, if the source now has a lower one.
    """
    stored = [one for branch in history.branches for one in branch.snapshots]
    if history.before_resets:
        good = history.before_resets[-1].snapshots
    elif lost_revision:
        good = [one for one in stored if one.revision >= lost_revision]
    elif history.state and history.state.has_unaccepted_reset:
        good = []
    else:
        return
    way_back = NOTHING
    if good:
        way_back = say(
            "Its last snapshot before that is {id}, with {keys} keys. Restore the "
            "source with the commands of `etcdpanel cluster restore-commands {id}`.",
            id=str(get_snapshot_id(good[-1].key))[:8],
            keys=f"{good[-1].keys:,}",
        )
    text = say(
        "The data of {name} went back: it was emptied or restored. {way_back} Once it "
        "has the data that you want to move, run `etcdpanel cluster accept-id {name}` "
        "if its page asks for that, and rehearse again.",
        name=name,
        way_back=way_back,
    )
    yield Problem(field="name", code="source_reset", text=text)


def data_problems(
    target: ClusterSpec, version: str, size: int, *, lacks_password: bool
) -> Iterator[Problem]:
    """Yield the reasons why the target cannot take the source's data.

    With `lacks_password`, the data has authentication on, and the panel no password.
    """
    if is_newer_line(version, target.version):
        text = say(
            "The source runs etcd {then}. {name} runs {now}, which cannot read its "
            "data. Upgrade {name} first.",
            then=version,
            name=target.name,
            now=target.version,
        )
        yield Problem(field="to", code="snapshot_newer", text=text)
    if quota := raised_quota(target.options, size):
        text = say(
            "The source's database fills the quota of {name}: etcd would refuse all "
            "writes. Set its option quota_backend_bytes, for example to {quota}.",
            name=target.name,
            quota=str(quota),
        )
        yield Problem(field="to", code="quota_below_data", text=text)
    if lacks_password and needs_password(target):
        text = say(
            "The source has authentication on, and {name} has no TLS, so the panel "
            "would be locked out. Enable TLS on {name}, or connect the source with the "
            "password of a user with the root role.",
            name=target.name,
        )
        yield Problem(field="to", code=LOCKED_OUT, text=text)


def older_version_problem(source_version: str) -> Problem:
    text = say(
        "The source runs etcd {version}, whose data no older version can read.",
        version=source_version,
    )
    return Problem(field="version", code="snapshot_newer", text=text)


def needs_password(target: ClusterSpec) -> bool:
    """Return whether the panel has no certificate that logs in as root."""
    return target.tls.mode != TlsMode.ON


def own_keys_warning(name: str, count: int | None) -> Problem:
    """Warn of the target's keys. `count` is None if it could not be read."""
    text = say(
        "{name} has been written to, and its keys cannot be counted now. The cut-over "
        "replaces all of them.",
        name=name,
    )
    if count is not None:
        text = say_count(
            count,
            "The cut-over replaces the {number} key of {name}.",
            "The cut-over replaces the {number} keys of {name}.",
            name=name,
            number=f"{count:,}",
        )
    text = join_sentences(text, COPY_KEYS)
    return Problem(field="accept", code=TARGET_HAS_KEYS, text=text, can_accept=True)


def uncopied_users_warning(source: str) -> Problem:
    text = say(
        "Users, roles or passwords of {name} have changed since its cut-over. The "
        "panel does not copy these changes: repeat them on the migration's target.",
        name=source,
    )
    return warning_problem("accept", USERS_UNCOPIED, text)


def unchecked_users_warning(source: str) -> Problem:
    text = say(
        "The panel could not check whether users, roles or passwords of {name} have "
        "changed since its cut-over. Repeat any such change on the migration's target.",
        name=source,
    )
    return warning_problem("accept", USERS_UNCOPIED, text)


def finished_problem(name: str) -> Problem:
    text = say(
        "{name} already has the source's data. Another cut-over would replace what "
        "was written since. To cut over again, end the migration first.",
        name=name,
    )
    return Problem(field="to", code=FINISHED, text=text)
