"""Shell lines with which a repair finds a quorum, and removes and checks members.

A linearizable read proves a quorum. `endpoint health` would also fail under an alarm.
"""

from collections.abc import Sequence
from shlex import join, quote

from clusters.core.repair.restore_scripts import certificate_lines, subshell
from clusters.core.repair.restore_targets import Installer

RETRY = (
    "retry() {",
    "  end=$(($(date +%s) + $1)); shift",
    '  until out=$("$@" 2>&1); do',
    '    [ "$(date +%s)" -lt "$end" ] || fail "$out"',
    "    sleep 1",
    "  done",
    "}",
)
# With authentication, a follower may forward a promotion without its user.
PROMOTE = (
    "promote() {",
    "  for url in $urls; do",
    '    if ETCDCTL_ENDPOINTS="$url" etcdctl member promote "$id"; then return; fi',
    "  done; false",
    "}",
)
_READ = 'ETCDCTL_ENDPOINTS="$url" etcdctl get health --keys-only -w fields'
# etcd rejects a user only when it has a quorum; $its and $at are then empty. etcdctl
# 3.4 names a TLS error only in its debug output, which also has the password and is
# never shown.
HAS_QUORUM = rf"""has_quorum() {{
  its=; at=
  if read=$({_READ} 2>&1); then
    its=$(printf %x "$(echo "$read" | sed -n 's/^"ClusterID" : //p')")
    at=$(echo "$read" | sed -n 's/^"Revision" : //p')
    return 0
  fi
  case "$url $read" in
    *"name is empty"* | *"authentication failed"* | *"server: permission"*) ;;
    *x509:* | *tls:* | *"no such file"* | https*"connection closed"*)
      fail "Check the certificates for $url: $read" ;;
    https*"deadline exceeded"*)
      ETCDCTL_ENDPOINTS="$url" timeout 2 etcdctl --debug get health 2>&1 |
        grep -Eq 'x509:|tls:' && fail "Check the certificates for $url." ;;
    *"deadline exceeded"* | *etcdserver:* | *Unavailable*) false ;;
    *) fail "Cannot check $url: $read" ;;
  esac
}}""".splitlines()
REFUSE_QUORUM = (
    *HAS_QUORUM,
    "refuse_quorum() {",
    "  for url in $urls; do",
    '    ! has_quorum || fail "$url has a quorum. Get the steps again."',
    "  done",
    "}",
)


def client_lines(installer: Installer, urls: Sequence[str]) -> list[str]:
    """Set $urls and the certificates. MEMBER_URLS replaces unreachable addresses."""
    return [
        'command -v etcdctl >/dev/null || fail "Install etcdctl first."',
        "unset ETCDCTL_WRITE_OUT",
        f"urls=${{MEMBER_URLS:-{quote(' '.join(urls))}}}",
        *certificate_lines(installer, max(urls, default="")),
    ]


def _serves_lines(test: str) -> list[str]:
    return [
        """field() { printf %x "$(echo "$read" | sed -n "s/^.$1. : //p")"; }""",
        "serves() {",
        f"  read=$({_READ}) &&",
        f'    [ "$(field ClusterID)" {test} ]',
        "}",
    ]


def connect_lines(cluster_id: str, old_id: str) -> list[str]:
    """Choose a URL with a quorum in the cluster, or else in any but the old one."""
    test = f"= {quote(cluster_id)}" if cluster_id else f"!= {quote(old_id)}"
    return [
        *_serves_lines(test),
        "found=",
        'for url in $urls; do if serves; then found="$url"; break; fi; done',
        '[ -n "$found" ] ||',
        '  fail "The expected cluster has no quorum at $urls,',
        'or another cluster answers there, or the certificates or password are wrong."',
        'export ETCDCTL_ENDPOINTS="$found"',
    ]


def refuse_restored_lines(cluster_id: str) -> list[str]:
    return [
        *_serves_lines(f"!= {quote(cluster_id)}"),
        "for url in $urls; do",
        '  ! serves 2>/dev/null || fail "$url is a new cluster. Start no old member."',
        "done",
    ]


def quorum_script(client: Sequence[str]) -> str:
    """Wait for an election, and say whether a restore is needed.

    Members without data form an empty cluster with the same $cluster_id, so the
    cluster must also have reached the revision $least.
    """
    return subshell(
        *client,
        *HAS_QUORUM,
        'echo "Waiting about 15 seconds for an election."',
        "end=$(($(date +%s) + 15))",
        'while [ "$(date +%s)" -lt "$end" ]; do for url in $urls; do',
        "  if has_quorum; then",
        '    [ "${its:-$cluster_id}" = "${cluster_id:-$its}" ] ||',
        '      fail "$url is another cluster, $its. Get the steps again."',
        '    [ -z "$at" ] || [ "$at" -ge "${MIN_REVISION:-$least}" ] ||',
        '      fail "$url has lost data: revision $at, not $least. Get the '
        'steps again."',
        '    echo "The quorum is back. Restore nothing. Save and compare '
        'again."; exit 0',
        "  fi",
        '  echo "No quorum at $url"',
        "done; sleep 1; done",
        'echo "No member answers with a quorum."',
    )


def await_lines(connect: Sequence[str], seconds: int = 120) -> list[str]:
    return [*RETRY, "connect() {", *connect, "}", f"retry {seconds} connect"]


def await_script(connect: Sequence[str]) -> str:
    return subshell(*await_lines(connect), 'echo "The cluster has a quorum."')


def require_others_lines(member_id: str, *, is_removed: bool) -> list[str]:
    """Fail unless the other voters that answer are a quorum, counted by ID.

    Until the member `is_removed`, it counts toward the size of the cluster.
    """
    return [
        f"id={quote(member_id)}; serving=; total=0; up=0",
        """voters=$(etcdctl member list -w simple | grep -v ', true$' | cut -d, -f1)""",
        "for url in $urls; do",
        '  if serves; then serving="$serving $(field MemberID)"; fi',
        "done",
        "for voter in $voters; do",
        *(['  [ "$voter" != "$id" ] || continue'] if is_removed else []),
        "  total=$((total + 1))",
        (
            '  [ "$voter" = "$id" ] || case "$serving " in *" $voter "*) up=$((up '
            "+ 1)); esac"
        ),
        "done",
        '[ "$up" -gt $((total / 2)) ] || fail "Only $up of $total voters would serve,',
        'which is no quorum. Bring back the others first. Nothing was changed."',
    ]


def remove_script(
    connect: Sequence[str], member_id: str, own: Sequence[str], reached: int
) -> str:
    """Remove the member if a majority of the other voters answers, counted by ID.

    `own` has its URLs, because it must have stopped, and not recovered since. The
    cluster must still have the revision that it had `reached`.
    """
    return subshell(
        *connect,
        *RETRY,
        f"id={quote(member_id)}",
        "list=$(etcdctl member list -w simple)",
        """printf '%s\\n' "$list" | grep -q "^$id," ||""",
        '  { echo "The member is already removed."; exit 0; }',
        f'[ "$((0x$(field Revision)))" -ge "${{MIN_REVISION:-{reached}}}" ] ||',
        f'  fail "The cluster is below revision {reached}, so it may have lost data.',
        'Get the steps again. To remove the member anyway, export MIN_REVISION=0."',
        f"for url in {join(own)}; do",
        '  if serves 2>/dev/null && [ "$(field MemberID)" = "$id" ]; then',
        '    fail "The member serves. Nothing was removed."',
        "  fi",
        "done",
        *require_others_lines(member_id, is_removed=True),
        'retry 15 etcdctl member remove "$id"',
        'echo "$out"',
    )


def promote_script(connect: Sequence[str], member_id: str) -> str:
    return subshell(
        *connect,
        *RETRY,
        f"id={quote(member_id)}",
        *PROMOTE,
        'etcdctl member list -w simple | grep "^$id,.*, false$" ||',
        "  retry 300 promote",
    )


def disarm_script(connect: Sequence[str], member_id: str) -> str:
    """Disarm once this member and all that an alarm names are gone.

    etcdctl cannot leave NOSPACE armed, and no space can be freed under CORRUPT.
    """
    return subshell(
        *connect,
        "alarms=$(etcdctl alarm list -w simple)",
        'case "$alarms" in *CORRUPT*) ;; *) echo "No CORRUPT alarm."; exit 0 ;; esac',
        "list=$(etcdctl member list -w simple)",
        """named=$(echo "$alarms" | grep CORRUPT | tr -cd '0-9\\n')""",
        f"for id in {quote(member_id)} $(printf '%x ' $named); do",
        """  ! printf '%s\\n' "$list" | grep "^$id," ||""",
        '    fail "The damaged member $id is still in the cluster. Rebuild it first."',
        "done",
        "etcdctl alarm disarm >/dev/null",
        'echo "The CORRUPT alarm is disarmed."',
        'case "$alarms" in *NOSPACE*)',
        '  echo "So is NOSPACE. Free space now, or etcd raises it again."',
        "esac",
    )


def defragment_script(connect: Sequence[str]) -> str:
    """Shrink a member that has returned, once it has repeated the compaction."""
    return subshell(
        *await_lines(connect),
        "connect",
        "in_use() {",
        "  etcdctl endpoint status -w json |",
        r"""    sed 's/.*SizeInUse":\([0-9]*\).*/\1/'""",
        "}",
        'while size=$(in_use) && sleep 2 && [ "$(in_use)" -lt "$size" ]; do :; done',
        "unset ETCDCTL_COMMAND_TIMEOUT",  # etcdctl refuses it beside the flag
        "etcdctl defrag --command-timeout=10m",
        "alarms=$(etcdctl alarm list -w simple)",  # a pipe would hide its failure
        'echo "$alarms" | grep CORRUPT || etcdctl alarm disarm',
    )


def indent(lines: Sequence[str]) -> list[str]:
    """Indent the lines, except those that continue a quoted message."""
    indented, is_open = [], False
    for line in lines:
        indented.append(line if is_open else f"  {line}")
        is_open ^= (is_open or 'fail "' in line) and line.count('"') % 2 == 1
    return indented
