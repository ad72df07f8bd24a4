"""The options that fix a space shortage: their validation, and what the fix costs."""

from collections import Counter
from collections.abc import Iterator, Mapping

from clusters.core.errors import Problem, advisory_problem, field_problem
from clusters.core.etcd.option_input import format_option, option_value
from clusters.core.etcd.options import option_problems
from clusters.core.etcd.releases import Version
from clusters.core.health.space import DEFAULT_QUOTA
from clusters.core.quantities import format_in_unit, get_unit_name
from clusters.core.reconfiguration.options import (
    QUOTA,
    OptionChanges,
    Options,
    apply_option_changes,
)
from clusters.core.request import HostCandidate
from clusters.core.spec import ClusterSpec
from clusters.core.text import say

_MODE, _RETENTION = "auto_compaction_mode", "auto_compaction_retention"
_DEFAULTS: Options = {QUOTA: DEFAULT_QUOTA, _MODE: "periodic", _RETENTION: "0"}
_UNLIMITED = 2**63
SPACE_OPTIONS = tuple(_DEFAULTS)
HISTORY_LOST = "history_lost"
MEMBERS_RESTART = "members_restart"
MEMBER_PAUSES = "member_pauses"


def get_target_options(current: Options, changes: OptionChanges) -> Options:
    """Return all options afterwards: `current`, if the changes have no effect."""
    parsed = {n: None if v is None else option_value(n, v) for n, v in changes.items()}
    target = apply_option_changes(current, parsed)
    return target if find_changed(current, target) else current


def space_option_problems(
    spec: ClusterSpec, changes: OptionChanges, *, has_kubernetes: bool
) -> Iterator[Problem]:
    """Validate the changes. The quota may be below the size, which is to shrink."""
    if changes.keys() - SPACE_OPTIONS:
        text = say(
            "Only these options can be set here: {names}. Change others with "
            "etcdpanel option set.",
            names=", ".join(SPACE_OPTIONS),
        )
        yield field_problem("options", "option_invalid", text)
        return
    target = get_target_options(spec.options, changes)
    if not (changed := find_changed(spec.options, target)):
        return
    if invalid := tuple(option_problems(target, Version.parse(spec.version))):
        yield from invalid
        return
    if _get_quota(target) < _get_quota(spec.options):
        text = say(
            "The quota is {quota}, and fixing a space shortage never lowers it. To "
            "lower it, use etcdpanel option set.",
            quota=format_option(QUOTA, spec.options.get(QUOTA, DEFAULT_QUOTA)),
        )
        yield field_problem(f"options.{QUOTA}", "quota_lowered", text)
    if has_kubernetes and changed - {QUOTA} and _get_value(target, _RETENTION) != "0":
        text = say(
            "Kubernetes uses this cluster, and its API server compacts it. Leave "
            "auto-compaction as it is."
        )
        yield field_problem(f"options.{_RETENTION}", "kubernetes_auto_compaction", text)


def consequence_warnings(
    spec: ClusterSpec, *, restarts: bool, takes_snapshot: bool
) -> Iterator[Problem]:
    """Name the lost history, and how clients are interrupted."""
    if takes_snapshot:
        text = say(
            "The history of all keys ends. Earlier values and deleted keys can be "
            "restored from the safety snapshot, which is kept for 8 days."
        )
    else:
        text = say(
            "The history of all keys ends, and no snapshot is taken. Earlier values "
            "and deleted keys are lost unless a backup has them."
        )
    yield advisory_problem("name", HISTORY_LOST, text)
    if restarts:
        text = say("Each member restarts once, so its clients must reconnect.")
        yield advisory_problem("options", MEMBERS_RESTART, text)
    elif spec.size == 1:
        text = say("The only voter serves no requests while it is defragmented.")
        yield advisory_problem("members", MEMBER_PAUSES, text)


def quota_disk_warnings(
    spec: ClusterSpec, target: Options, hosts: Mapping[str, HostCandidate], db_size: int
) -> Iterator[Problem]:
    """Warn of the first host whose disk would be full before a raised quota is."""
    quota = _get_quota(target)
    if not _get_quota(spec.options) < quota < _UNLIMITED:
        return
    for host, count in Counter(member.host for member in spec.peers).items():
        facts, needed = hosts[host].facts, count * (quota - db_size)
        if facts and facts.disk_free is not None and facts.disk_free < needed:
            text = say(
                "The new quota lets the data on {host} grow by {needed} {unit}, but "
                "only {free} {unit} are free. etcd exits when its disk is full.",
                host=host,
                needed=format_in_unit(needed, needed),
                free=format_in_unit(facts.disk_free, needed),
                unit=get_unit_name(needed),
            )
            yield advisory_problem(f"options.{QUOTA}", "quota_exceeds_disk", text)
            return


def find_changed(current: Options, target: Options) -> set[str]:
    return {n for n in SPACE_OPTIONS if _get_value(current, n) != _get_value(target, n)}


def _get_value(options: Options, name: str) -> str:
    return str(options.get(name, _DEFAULTS[name]))


def _get_quota(options: Options) -> int:
    quota = int(options.get(QUOTA) or DEFAULT_QUOTA)
    return _UNLIMITED if quota < 0 else quota
