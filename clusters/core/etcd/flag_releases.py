"""The releases that have an option's flag, and its name in each of them.

An option has one name, that of the newest release, so a change of version renames its
flag. Sources: `etcd --help`, and the flags defined at each of etcd's release tags.
"""

from collections.abc import Mapping

from clusters.core.etcd.releases import Version
from clusters.core.text import Text, say

FEATURE_GATES = "feature_gates"
_V35, _V36, _V37 = Version(3, 5, 0), Version(3, 6, 0), Version(3, 7, 0)

# The first release with the flag, after that of an older minor version with a backport.
_SINCE: Mapping[str, tuple[Version, ...]] = {
    "auth_token_ttl": (Version(3, 4, 10),),
    "watch_progress_notify_interval": (Version(3, 4, 11),),
    "warning_apply_duration": (Version(3, 4, 16),),
    "lease_checkpoint_persist": (Version(3, 4, 20), Version(3, 5, 2)),
    "max_concurrent_streams": (Version(3, 4, 20), Version(3, 5, 5)),
    "tls_min_version": (Version(3, 4, 25), Version(3, 5, 8)),
    "bootstrap_defrag_threshold_megabytes": (_V35,),
    "distributed_tracing_address": (_V35,),
    "distributed_tracing_service_name": (_V35,),
    "downgrade_check_time": (_V35,),
    "enable_distributed_tracing": (_V35,),
    "raft_read_timeout": (_V35,),
    "raft_write_timeout": (_V35,),
    "socket_reuse_address": (_V35,),
    "txn_mode_write_with_shared_buffer": (_V35,),
    "compact_hash_check": (Version(3, 5, 5),),
    "compact_hash_check_time": (Version(3, 5, 5),),
    "distributed_tracing_sampling_rate": (Version(3, 5, 11),),
    "snapshot_catchup_entries": (Version(3, 5, 14),),
    "stop_grpc_service_on_defrag": (Version(3, 5, 14),),
    "compaction_sleep_interval": (Version(3, 5, 16),),
    "max_learners": (_V36,),
    "warning_unary_request_duration": (_V36,),
    "fast_lease_keep_alive": (_V37,),
    "priority_request": (_V37,),
}
# The first release without the flag, and the option that replaces it.
_UNTIL = {
    "debug": (_V35, "log_level"),
    "log_package_levels": (_V35, "log_level"),
    "max_snapshots": (Version(3, 8, 0), ""),
}
# From 3.6 on, these are parts of --feature-gates.
GATES = {
    "compact_hash_check": "CompactHashCheck",
    "fast_lease_keep_alive": "FastLeaseKeepAlive",
    "initial_corrupt_check": "InitialCorruptCheck",
    "lease_checkpoint": "LeaseCheckpoint",
    "lease_checkpoint_persist": "LeaseCheckpointPersist",
    "priority_request": "PriorityRequest",
    "stop_grpc_service_on_defrag": "StopGRPCServiceOnDefrag",
    "txn_mode_write_with_shared_buffer": "TxnModeWriteWithSharedBuffer",
}
_PREFIXED = """
    backend_bbolt_freelist_type bootstrap_defrag_threshold_megabytes
    compact_hash_check_time compaction_batch_limit compaction_sleep_interval
    corrupt_check_time distributed_tracing_address distributed_tracing_sampling_rate
    distributed_tracing_service_name downgrade_check_time enable_distributed_tracing
    initial_corrupt_check max_learners snapshot_catchup_entries
    stop_grpc_service_on_defrag txn_mode_write_with_shared_buffer warning_apply_duration
    warning_unary_request_duration watch_progress_notify_interval
"""
# The names before 3.6, or before the release in `_STABLE_SINCE`.
FORMER_NAMES = {name: f"experimental_{name}" for name in _PREFIXED.split()} | {
    "compact_hash_check": "experimental_compact_hash_check_enabled",
    "lease_checkpoint": "experimental_enable_lease_checkpoint",
    "lease_checkpoint_persist": "experimental_enable_lease_checkpoint_persist",
}
_STABLE_SINCE = {"backend_bbolt_freelist_type": _V35}
_CURRENT_NAMES = {former: name for name, former in FORMER_NAMES.items()}
_GATE_NAMES = {gate: name for name, gate in GATES.items()}


def as_flag(name: str) -> str:
    return "--" + name.replace("_", "-")


def format_value(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def current_name(name: str) -> str:
    return _CURRENT_NAMES.get(name, name)


def release_error(name: str, version: Version) -> Text | None:
    """Return an error if the release does not have the option's flag."""
    flag, firsts = as_flag(name), _SINCE.get(name, ())
    first = next((v for v in firsts if v.major_minor >= version.major_minor), None)
    if first and version < first:
        return say(
            "{flag} requires etcd {since} or newer.", flag=flag, since=str(first)
        )
    until, successor = _UNTIL.get(name, (None, ""))
    if until is None or version < until:
        return None
    if not successor:
        return say("{flag} was removed in etcd {until}.", flag=flag, until=str(until))
    return say(
        "{flag} was removed in etcd {until}. Remove it, and set {option} instead.",
        flag=flag,
        until=str(until),
        option=successor,
    )


def option_flags(options: Mapping[str, object], release: str) -> list[str]:
    """Return the options as the command-line arguments of a release."""
    version, flags, gates = Version.parse(release), [], []
    for name, value in sorted(options.items()):
        is_former = version is not None and version < _STABLE_SINCE.get(name, _V36)
        if name in GATES and not is_former:
            gates.append(f"{GATES[name]}={format_value(value)}")
        else:
            spelled = FORMER_NAMES.get(name, name) if is_former else name
            flags.append(f"{as_flag(spelled)}={format_value(value)}")
    return [*flags, f"--feature-gates={','.join(gates)}"] if gates else flags


def read_setting(name: str, written: str) -> dict[str, str]:
    """Return what one flag of any release sets, by option name; some may be unknown."""
    if name != FEATURE_GATES:
        return {} if name in GATES else {current_name(name): written}
    pairs = (part.partition("=") for part in written.split(",") if part.strip())
    return {_GATE_NAMES.get(gate.strip(), name): value for gate, _, value in pairs}
