"""Shell scripts that start and stop a member, if the user's comparison allows it."""

from collections.abc import Sequence

from clusters.core.external import client_scripts, data_scripts
from clusters.core.external.client_scripts import indent
from clusters.core.external.machine_scripts import Machine, if_other_cluster
from clusters.core.repair.restore_scripts import subshell

_IS_CONTAINED = 'has_role "$saved.data" older stale'
_HAS_QUORUM = """$url has a quorum, so leave this member running. If it has been
restored or added again, this step is done. Otherwise restore nothing, and get the
steps again: after a restore, they compare the two clusters."""
_KEPT_HAS_QUORUM = """This member has the data that you keep, and $url has a quorum.
Stop the others first. If the quorum remains, restore nothing: get the steps again."""


def _keep_off(machine: Machine, why: str) -> list[str]:
    """A member without its data could start an empty cluster, or elect a stale one."""
    stop = ["runs || {", *indent(machine.stop()), "}"] if machine.installer.stop else []
    return [*stop, f'echo "{why} Stop etcd here, and keep it off."; exit 0']


def _require_history(machine: Machine, cluster_id: str) -> list[str]:
    """End the script unless the member's data shares the history that is kept."""
    other = 'echo "$data belongs to another cluster, $wal_id: keep etcd off."; exit 0'
    return [
        *data_scripts.opening_lines(machine),
        *machine.confirm(),
        'if ! ls "$wal"/*.wal >/dev/null 2>&1; then',
        *indent(_keep_off(machine, "$wal has no WAL.")),
        "fi",
        *if_other_cluster(cluster_id, other),
        *data_scripts.require_saved_lines(),
        'if has_role "$saved.data" stale drop; then',
        *indent(_keep_off(machine, "This member must not run on its own data.")),
        "fi",
        *machine.require_startable(),
    ]


def start_script(
    machine: Machine,
    cluster_id: str,
    guard: Sequence[str],
    voters: Sequence[str],
    needed: int,
) -> str:
    """Start it if `needed` of the `voters` share the history, and one has all of it.

    The lines `guard` set $urls to the other voters. A quorum of those was not compared,
    and would overwrite the writes that it lacks.
    """
    return subshell(
        *_require_history(machine, cluster_id),
        *guard,
        "count=0; is_kept=",
        f"for voter in {' '.join(map(data_scripts.as_file_name, voters))}; do",
        '  case " $FINGERPRINTS" in',
        '    *" $voter:drop:"*) ;;',
        '    *" $voter:keep:"*) count=$((count + 1)); is_kept=yes ;;',
        '    *" $voter:older:"*) count=$((count + 1)) ;;',
        "  esac",
        "done",
        f'[ -n "$is_kept" ] && [ "$count" -ge {needed} ] || {{',
        '  echo "Not started: the comparison shows no majority with the kept data."',
        "  exit 0",
        "}",
        *client_scripts.HAS_QUORUM,
        "runs || for url in $urls; do",
        "  has_quorum || continue",
        '  echo "Not started: $url has a quorum. Get the steps again: they '
        "compare this",
        'member with that cluster."; exit 0',
        "done",
        *machine.start(),
    )


def restart_script(
    machine: Machine,
    cluster_id: str,
    connect: Sequence[str],
    cluster: Sequence[str],
    refusal: str,
) -> str:
    """Restart a member of a cluster with a quorum, and wait until it serves.

    The lines `connect` lead to this member, and `cluster` to the others.
    """
    wait = client_scripts.await_lines(connect, 60) if machine.installer.stop else []
    stop = machine.stop() if machine.installer.stop else []
    others = client_scripts.require_others_lines(machine.member.id, is_removed=False)
    return subshell(
        *_require_history(machine, cluster_id),
        f"{data_scripts.CLUSTER_IS_KEPT} ||",
        f'  fail "{refusal}"',
        *cluster,
        *data_scripts.REQUIRE_SAME_CLUSTER,
        "require_same_cluster",
        *(["if runs; then", *indent(others), "fi"] if stop else []),
        *stop,
        *machine.start(),
        *wait,
        *(['echo "The member serves."'] if wait else []),
    )


def _stop(machine: Machine, *guard: str, is_final: bool = True) -> str:
    """If its data `is_final`, no other member receives its further writes."""
    check = ["require_current"] * is_final
    return subshell(
        *data_scripts.opening_lines(machine),
        *machine.confirm(),
        *machine.require_replaceable(),
        *guard,
        *(data_scripts.REQUIRE_CURRENT if is_final else ()),
        *check,
        *machine.stop(disable=True),
        *check,
        'echo "etcd is stopped here."',
    )


def stop_member_script(
    machine: Machine, own_urls: Sequence[str], others: Sequence[str], refusal: str
) -> str:
    """Stop a member before its removal. The lines `others` check the quorum."""
    is_safe = data_scripts.CLUSTER_IS_KEPT
    return _stop(
        machine,
        *data_scripts.consent_lines(own_urls, is_safe, refusal),
        "if runs; then",
        *indent(others),
        "fi",
        "require_consent",
        is_final=False,
    )


def stop_before_restore_script(
    machine: Machine, own_urls: Sequence[str], client: Sequence[str], *, is_chosen: bool
) -> str:
    """Stop it, unless its cluster has a quorum that the user has not given up.

    If the data to keep `is_chosen` by name, so are the members that it contains.
    """
    is_safe, require = _IS_CONTAINED, "require_consent"
    if not is_chosen:  # its own refusals would suggest giving up the quorum unseen
        is_safe = "false"
        require = f'(require_consent) 2>/dev/null || fail "{_HAS_QUORUM}"'
    return _stop(
        machine,
        *data_scripts.consent_lines(own_urls, is_safe, _KEPT_HAS_QUORUM),
        "if runs; then",
        *indent(client),
        *client_scripts.HAS_QUORUM,
        "  for url in $urls; do",
        '    if has_quorum && [ "${its:-$wal_id}" = "$wal_id" ]; then',
        f"      {require}",
        "      break",
        "    fi",
        "  done",
        "fi",
    )


def stop_given_up_script(
    machine: Machine, own_urls: Sequence[str], client: Sequence[str]
) -> str:
    """Stop it even if that ends a quorum, unless its data is the one that is kept."""
    refusal = "This member has the data that you chose to keep, so it stays as it is."
    return _stop(
        machine,
        *client,
        *data_scripts.consent_lines(own_urls, _IS_CONTAINED, refusal),
        "require_consent",
    )
