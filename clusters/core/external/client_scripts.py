"""Shell lines with which a repair finds a quorum, and removes and checks members.

A linearizable read proves a quorum. `endpoint health` would also fail under an alarm.
"""

from collections.abc import Sequence
from shlex import quote

from clusters.core.external.restore_scripts import certificate_lines, subshell
from clusters.core.external.restore_targets import Installer

RETRY = (
    "retry() {",
    "  end=$(($(date +%s) + $1)); shift",
    '  until out=$("$@" 2>&1); do',
    '    [ "$(date +%s)" -lt "$end" ] || fail "$out"',
    "    sleep 1",
    "  done",
    "}",
)
_READ = 'ETCDCTL_ENDPOINTS="$url" etcdctl get health --keys-only -w fields'
# etcd rejects a user only when it has a quorum.
_SIGNS_OF_QUORUM = (
    "ClusterID|user name is empty|authentication failed|etcdserver: permission denied"
)
_HAS_QUORUM = f"{_READ} 2>&1 |\n    grep -Eq '{_SIGNS_OF_QUORUM}'"


def client_lines(installer: Installer, urls: Sequence[str]) -> list[str]:
    """Set $urls and the certificates. MEMBER_URLS replaces unreachable addresses."""
    return [
        'command -v etcdctl >/dev/null || fail "Install etcdctl first."',
        f"urls=${{MEMBER_URLS:-{quote(' '.join(urls))}}}",
        *certificate_lines(installer, max(urls, default="")),
    ]


def connect_lines(cluster_id: str, old_id: str) -> list[str]:
    """Choose a URL with a quorum in the cluster, or else in any but the old one."""
    test = f"= {quote(cluster_id)}" if cluster_id else f"!= {quote(old_id)}"
    return [
        """field() { printf %x "$(echo "$read" | sed -n "s/^.$1. : //p")"; }""",
        "serves() {",
        f"  read=$({_READ}) &&",
        f'    [ "$(field ClusterID)" {test} ]',
        "}",
        "found=",
        'for url in $urls; do if serves; then found="$url"; break; fi; done',
        '[ -n "$found" ] || fail "The expected cluster has no quorum at: $urls"',
        'export ETCDCTL_ENDPOINTS="$found"',
    ]


def refuse_quorum_lines() -> list[str]:
    return [
        "for url in $urls; do",
        f"  if {_HAS_QUORUM}; then",
        '    fail "$url has a quorum. Restore nothing while it serves your data."',
        "  fi",
        "done",
    ]


def quorum_script(client: Sequence[str]) -> str:
    """Wait for an election, and say whether a restore is needed."""
    return subshell(
        *client,
        "end=$(($(date +%s) + 30))",
        'while [ "$(date +%s)" -lt "$end" ]; do for url in $urls; do',
        f"  if {_HAS_QUORUM}; then",
        '    echo "The quorum is back. Restore nothing."; exit 0',
        "  fi",
        "done; sleep 1; done",
        'echo "No member answers with a quorum."',
    )


def await_script(connect: Sequence[str]) -> str:
    return subshell(
        *RETRY,
        "connect() {",
        *indent(connect),
        "}",
        "retry 120 connect",
        'echo "The cluster has a quorum."',
    )


def remove_script(connect: Sequence[str], member_id: str) -> str:
    """Remove the member if a majority of the other voters answers, counted by ID."""
    return subshell(
        *connect,
        *RETRY,
        f"id={quote(member_id)}",
        "list=$(etcdctl member list -w simple)",
        """printf '%s\\n' "$list" | grep -q "^$id," ||""",
        '  { echo "The member is already removed."; exit 0; }',
        """voters=$(printf '%s\\n' "$list" | grep -v -e "^$id," -e ', true$' | cut """
        """-d, -f1)""",
        "serving=; total=0; up=0",
        'for url in $urls; do if serves; then serving="$serving $(field MemberID)"; '
        "fi; done",
        "for voter in $voters; do",
        "  total=$((total + 1))",
        '  case "$serving " in *" $voter "*) up=$((up + 1)) ;; esac',
        "done",
        'echo "$up of the $total remaining voters answer."',
        '[ "$up" -gt $((total / 2)) ] || fail "They would have no quorum. Nothing was '
        'removed."',
        'retry 15 etcdctl member remove "$id"',
        'echo "$out"',
    )


def promote_script(connect: Sequence[str], member_id: str) -> str:
    return subshell(
        *connect,
        *RETRY,
        f"id={quote(member_id)}",
        'etcdctl member list -w simple | grep "^$id,.*, false$" ||',
        '  retry 300 etcdctl member promote "$id"',
    )


def disarm_script(connect: Sequence[str]) -> str:
    return subshell(
        *connect,
        "alarms=$(etcdctl alarm list -w simple)",
        'case "$alarms" in *CORRUPT*) etcdctl alarm disarm ;; esac',
    )


def indent(lines: Sequence[str]) -> list[str]:
    return [f"  {line}" for line in lines]
