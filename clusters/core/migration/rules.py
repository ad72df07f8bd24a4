"""The rules of a migration that both a request and its operation apply."""

from collections.abc import Iterator, Mapping
from typing import Any

from clusters.core.backups.history import History
from clusters.core.backups.manifest import get_snapshot_id
from clusters.core.backups.restore_settings import raised_quota
from clusters.core.checkup.evidence import Evidence
from clusters.core.errors import Problem, advisory_problem
from clusters.core.etcd.options import DEFAULT_MAX_REQUEST_BYTES, OPTIONS
from clusters.core.etcd.releases import is_newer_line
from clusters.core.etcd.v2_keys import MIGRATION_ADVICE
from clusters.core.quantities import parse_integer
from clusters.core.spec import ClusterSpec
from clusters.core.text import NOTHING, say
from clusters.core.tls_state import TlsMode

TARGET_HAS_KEYS, LEASES_RENEWED = "target_has_keys", "leases_renewed"
FINISHED, LOCKED_OUT = "migration_finished", "target_locked_out"
UNCOPIED = "late_writes_uncopied"
# The options that limit a client's request, with etcd's defaults.
_REQUEST_LIMITS = {"max_request_bytes": DEFAULT_MAX_REQUEST_BYTES, "max_txn_ops": 128}


def application_problems(evidence: Evidence) -> Iterator[Problem]:
    """Yield the reasons why the source's clients rule out a migration."""
    if evidence.has_kubernetes or evidence.has_openshift:
        text = say(
            "Kubernetes stores its objects in this cluster. Its installer manages "
            "etcd's members and certificates, so the cluster must stay with it."
        )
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
            "source with the commands of `etcdpanel show-restore-commands {id}`.",
            id=str(get_snapshot_id(good[-1].key))[:8],
            keys=f"{good[-1].keys:,}",
        )
    text = say(
        "The data of {name} went back: it was emptied or restored. {way_back} Once it "
        "has the data that you want to move, run `etcdpanel accept-cluster-id {name}` "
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


def read_request_limits(evidence: Evidence) -> dict[str, int]:
    """Return the limits that the source is known to set, up to the panel's maximum."""
    return {
        name: min(limit, OPTIONS[name].high or limit)
        for name in _REQUEST_LIMITS
        if (limit := parse_integer(evidence.flags.get(name.replace("_", "-"), "")))
    }


def get_request_limit(options: Mapping[str, Any], name: str) -> int:
    return int(options.get(name) or _REQUEST_LIMITS[name])


def request_limit_warnings(evidence: Evidence, target: ClusterSpec) -> list[Problem]:
    """Warn if the source is known to accept requests that the target would refuse."""
    lower = [
        f"{name}={limit}"
        for name, limit in read_request_limits(evidence).items()
        if limit > get_request_limit(target.options, name)
    ]
    text = say(
        "The source accepts larger requests than {name}, so some writes may fail after "
        "the cut-over. Set these options of {name}: {options}.",
        name=target.name,
        options=", ".join(lower),
    )
    return [advisory_problem("accept", "lower_request_limit", text)] if lower else []


def needs_password(target: ClusterSpec) -> bool:
    """Return whether the panel has no certificate that logs in as root."""
    return target.tls.mode != TlsMode.ON


def own_keys_warning(name: str) -> Problem:
    text = say(
        "Clients have written to {name}. The cut-over replaces all of its keys.",
        name=name,
    )
    return Problem(field="accept", code=TARGET_HAS_KEYS, text=text, can_accept=True)


def finished_problem(name: str) -> Problem:
    text = say(
        "{name} already has the source's data. Another cut-over would replace what "
        "was written since.",
        name=name,
    )
    return Problem(field="to", code=FINISHED, text=text)
