"""Check a migration's target, and prove its copy."""

from dataclasses import asdict

from clusters.core.errors import BackendError, ConflictError
from clusters.core.keyspace.encoding import NUL
from clusters.core.migration.results import Proof
from clusters.core.migration.rules import TARGET_HAS_KEYS, own_keys_warning
from clusters.core.outcome import Done, Outcome
from clusters.core.plan import StepKind
from clusters.core.text import Text, say
from clusters.engine.job import Job
from clusters.engine.keyspace.access import prepare_session
from clusters.engine.migration import comparison
from clusters.engine.migration.late_writes import check_late_writes
from clusters.engine.preflight.ports import port_in_use_finding
from clusters.engine.steps.base import StepHandler
from clusters.engine.steps.restore_state import read_result
from clusters.etcd.keyspace.digest import digest_keys, read_pages
from clusters.models import Cluster, ClusterMigration, StepRecord

# For which a cut-over first watches the source.
WATCH_SECONDS = 3.0
# For the last read of the source, whose machines may be off by then.
LAST_READ_SECONDS = 2.0
IS_SOURCE_READ = "is_source_read"


def check_target(job: Job) -> None:
    """Raise BackendError for keys that would be replaced, or a new port in use."""
    removals = StepRecord.objects.filter(
        operation__pk=job.operation,
        kind=StepKind.REMOVE_MEMBER,
        started_at__isnull=False,
    )
    if removals.exists():  # this check passed before, and the members are gone
        return
    target = Cluster.objects.get(name=job.spec.name)
    current = target.to_spec()
    for member in job.spec.members:
        if (port := member.client_port) != current.member(member.name).client_port:
            driver = job.backends.drivers[member.host]
            if busy := driver.busy_ports(job.spec.bind_address_of(member), [port]):
                found = port_in_use_finding(member.host, port, busy[port])
                advice = say("Restart the source on other client ports first.")
                raise BackendError(found.text, code=found.code, advice=advice)
    if TARGET_HAS_KEYS not in job.accepted and (count := _count_keys(target)):
        advice = say("Choose another target, or accept the warning target_has_keys.")
        text = own_keys_warning(target.name, count).text
        raise BackendError(text, code=TARGET_HAS_KEYS, advice=advice)


def _count_keys(target: Cluster) -> int:
    try:
        with prepare_session(target)(NUL) as session:
            return int(session.range(NUL, NUL, count_only=True).count)
    except ConflictError as error:
        raise BackendError(error.text, code=error.code, advice=error.advice) from error


class ProveCopy(StepHandler):
    """Compare the target's first revision with the source's last; clients may write.

    Then record the late writes so far, which the operation's result reports.
    """

    def evaluate(self, job: Job, observed: None) -> Outcome:
        row = ClusterMigration.objects.get(operation__pk=job.operation)
        cut_over = row.operation and row.operation.request.get("proves", job.operation)
        key = read_result(str(cut_over), StepKind.COPY_SOURCE)["key"]
        folder = job.backends.catalog.folder
        stored = comparison.read_leases_and_users(folder.data(key))
        with prepare_session(row.target)(NUL) as session:
            keys = digest_keys(read_pages(session, row.target_revision))
            if (
                keys.sha256
                != read_result(str(cut_over), StepKind.HASH_SOURCE)["sha256"]
            ):
                raise differs_error(say("keys"))
            if not comparison.has_same_leases(session, stored.leases, keys, job.spec):
                raise differs_error(say("leases"))
            if not comparison.has_same_users(row.target.to_spec(), stored.auth):
                if comparison.has_later_auth_revision(
                    session, stored.auth_revision, folder.root, job.stop
                ):
                    raise _users_changed_error(row.target.name)
                raise differs_error(say("users and roles"))
        users, roles = len(stored.auth.users), len(stored.auth.roles)
        proof = Proof(
            keys=keys.keys, leases=len(stored.leases), users=users, roles=roles
        )
        text = say(
            "equal: keys {keys}, leases {leases}, users {users}, roles {roles}",
            **asdict(proof),
        )
        is_read = check_late_writes(row, LAST_READ_SECONDS)
        return Done(message=text, result={**asdict(proof), IS_SOURCE_READ: is_read})


def _users_changed_error(name: str) -> BackendError:
    text = say(
        "Keys and leases are equal. The users or roles of {name} were changed after "
        "the cut-over, so they cannot be compared.",
        name=name,
    )
    advice = say("Revert that change and try again, or compare them yourself.")
    return BackendError(text, code="users_changed", advice=advice)


def differs_error(what: Text) -> BackendError:
    return BackendError(
        say("The copy differs from the source in its {what}.", what=what),
        code="copy_differs",
        advice=say("Keep the source, which is unchanged, and compare both clusters."),
    )
