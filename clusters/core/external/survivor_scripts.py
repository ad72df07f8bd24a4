"""Shell scripts that save the survivors of a lost quorum, and restore the best one.

`prefix` starts the names of one cluster's files in the working directory.
"""

from collections.abc import Mapping, Sequence
from shlex import quote

from clusters.core.backups.revisions import MARGIN
from clusters.core.external.client_scripts import indent
from clusters.core.external.machine_scripts import (
    READ_CLUSTER_ID,
    Machine,
    if_other_cluster,
)
from clusters.core.external.repair_source import RepairSource
from clusters.core.external.restore_scripts import (
    REQUIRE_STOPPED,
    restore_lines,
    subshell,
)

_READ_FILE = (
    'status=$(etcdutl snapshot status "$file" -w fields)',
    """revision=$(echo "$status" | sed -n 's/^"Revision" : //p')""",
    'sum=$(sha256sum <"$file" | cut -c1-8)',
)
REQUIRE_NEWEST = (
    # A cluster without writes reports revision 1, and its database 0.
    '[ "$least" -le 1 ] || [ "$revision" -ge "${MIN_REVISION:-$least}" ] || {',
    '  echo "A survivor or backup has revision $least." >&2',
    '  fail "Use that, or set MIN_REVISION=$revision to give up the later writes."',
    "}",
)
# Without a cluster ID, only the operator can tell an abandoned restore from a kept one.
CONFIRM_RESTORED = (
    f'[ "$revision" -le {MARGIN} ] || [ -n "${{RESTORE_FILE:-}}" ] ||',
    """  fail "No member has confirmed the cluster ID of $file,
and its revision may come from a restore that was abandoned. If the other survivors
print the same ID, or there are none, export RESTORE_FILE=$file.\"""",
)
# A copied database may lack writes that its WAL has. etcd applies them to a
# second copy, where only root can reach it.
_REPLAY_WAL = (
    'work=$(mktemp -d "$saved/replay.XXXXXX")',
    'cp -a "$saved/member" "$work/"',
    '(cd "$work" && exec env -i PATH="$PATH" etcd --data-dir=. --force-new-cluster \\',
    "  --quota-backend-bytes=-1 --listen-peer-urls=unix://peer:0 \\",
    "  --listen-client-urls=unix://client:0 --advertise-client-urls=unix://client:0 \\",
    ') >"$work/log" 2>&1 &',
    "pid=$!; tries=0",
    """trap 'kill "$pid" 2>/dev/null' EXIT; trap 'exit 1' HUP INT TERM""",
    """until grep -qs 'ready to serve client requests' "$work/log"; do""",
    "  tries=$((tries + 1))",
    '  kill -0 "$pid" && [ "$tries" -lt 1500 ] ||',
    '    fail "etcd cannot apply the WAL; see $work/log. $otherwise"',
    "  sleep 0.2",
    "done",
    'sleep 0.5; kill "$pid"; wait "$pid" 2>/dev/null || true; trap - EXIT',
    'mv "$work/member/snap/db" "$file"',
)


def save_script(
    machine: Machine, client: Sequence[str], prefix: str, source: RepairSource
) -> str:
    """Save into a new folder, so that one of an earlier incident is never reused.

    A snapshot counts only if the URL leads to this member. If the data must not be
    restored, the file `unfit` has the reason.
    """
    mark = 'echo "{}" >"$saved/unfit"'.format
    unfit = if_other_cluster(source.cluster_id, mark("It belongs to another cluster."))
    if machine.member.id in source.damaged:
        unfit = [mark("Its data is damaged.")]
    elif machine.member.id in source.given_up:
        unfit = [mark("It last ran with another history of the data.")]
    missing = (
        'fail "The member answered, but $data has no data. Check --data-dir."'
        if machine.member.id in source.answering
        else 'echo "$data has no etcd data to save."; exit 0'
    )
    return subshell(
        *machine.locate(),
        *client,
        "umask 077",
        'db="$data/member/snap/db"',
        'if [ ! -d "$data/member" ]; then',
        '  ! ls -d "$data"/*/member 2>/dev/null || fail "Check --data-dir: see above."',
        f"  {missing}",
        "fi",
        'need=$((2 * $(du -skH "$data/member" | cut -f1)))',
        '[ "$(df -k --output=avail . | tail -n 1)" -gt "$need" ] ||',
        '  fail "Work in a directory with $need KiB of free space."',
        f"saved=$(mktemp -d {prefix}.saved.XXXXXX)",
        'runs() { [ -f "$db" ] && ! flock -n "$db" true; }',
        f"id={quote(machine.member.id)}",
        "answers() {",
        "  for url in $urls; do",
        '    export ETCDCTL_ENDPOINTS="$url"',
        '    if row=$(etcdctl endpoint status -w simple | grep ", $id, "); then',
        '      ! echo "$row" | grep -q "ID: *$(printf %u "0x$id") *alarm: *CORRUPT" ||',
        f"        {mark('A CORRUPT alarm names it.')}",
        "      return 0",
        "    fi",
        "  done; false",
        "}",
        'if ! { [ -n "$id" ] && runs && answers &&',
        '  timeout 900 etcdctl snapshot save "$saved/snapshot.db"; }; then',
        '  echo "The member gives no snapshot. Copying its data directory instead."',
        '  cp -aH "$data/member" "$saved/member"',
        '  ! runs || cmp "$db" "$saved/member/snap/db" ||',
        '    fail "The data still changes. Repeat this step."',
        "fi",
        *unfit,
        'sync -f "$saved"',
        f'ln -sfn "$saved" {prefix}.saved',
        'echo "Saved in $PWD/$saved"',
    )


def least_revision_lines(prefix: str, known: int) -> list[str]:
    """Set $least to a revision that the cluster had: the known or the saved one.

    $db is the saved database, and $has its revision.
    """
    return [
        'command -v etcdutl >/dev/null || fail "Install etcdutl first."',
        f"least={known}; saved={prefix}.saved; has=",
        'for copy in "$saved/snapshot.db" "$saved/member/snap/db"; do',
        '  [ -f "$copy" ] && [ ! -f "$saved/unfit" ] || continue',
        '  at=$(etcdutl snapshot status "$copy" -w simple | cut -d, -f2)',
        '  db="$copy"; has=$((${at:-0}))',
        '  [ "$has" -le "$least" ] || least=$has',
        "done",
    ]


def compare_script(machine: Machine, prefix: str) -> str:
    """Turn what was saved into a file that is named by its revision and cluster."""
    return subshell(
        *machine.locate(),
        *REQUIRE_STOPPED,
        f'saved="$PWD/{prefix}.saved"',
        'if [ ! -d "$saved" ]; then',
        '  [ ! -d "$data/member" ] || fail "$saved is missing. Save this member '
        'first."',
        '  echo "This member has no data."; exit 0',
        "fi",
        'file="$saved/snapshot.db"',
        'if [ ! -f "$file" ]; then',
        '  otherwise="As a last resort, set RESTORE_FILE=$saved/member/snap/db,"',
        '  otherwise="$otherwise which may lack recent writes."',
        '  [ -d "$saved/member/wal" ] ||',
        '    fail "Copy the --wal-dir to $saved/member/wal. $otherwise"',
        *indent(_REPLAY_WAL),
        "fi",
        *_READ_FILE,
        'now=$(etcdutl snapshot status "$data/member/snap/db" -w simple | cut -d, -f2)',
        '[ "$((${now:-0}))" -le "$revision" ] ||',
        '  fail "It has newer writes than $saved. Save this member again."',
        *READ_CLUSTER_ID,
        'if [ -f "$saved/unfit" ]; then',
        '  echo "Do not restore this member (cluster $wal_id). $(cat "$saved/unfit")"',
        '  echo "To use it anyway, delete $saved/unfit and repeat this step."; exit 0',
        "fi",
        f'named="$PWD/{prefix}-$revision-$sum.$wal_id.db"',
        'ln -f "$file" "$named"',
        'echo "Revision $revision of cluster $wal_id: $named"',
    )


# At equal revisions, each member would choose its own file, and no quorum would form.
_REQUIRE_FILE = (
    '[ -n "${RESTORE_FILE:-}" ] || fail "Copy one file to all chosen members, even if '
    'revisions are equal, and export its path as RESTORE_FILE."'
)


def _choose_file_lines(prefix: str) -> list[str]:
    return [
        f"files=$(printf '%s\\n' {prefix}-*.db | sort -V)",
        'ids=$(echo "$files" | cut -d. -f2 | sort -u | wc -l)',
        '[ -n "${RESTORE_FILE:-}" ] || [ "$ids" = 1 ] ||',
        '  fail "These are of different clusters. Set RESTORE_FILE to one: $files"',
        'file=${RESTORE_FILE:-$(echo "$files" | tail -n 1)}',
    ]


def restore_script(
    machine: Machine, prefix: str, initial_cluster: str, guard: Sequence[str], bump: int
) -> str:
    """Restore the most advanced file, unless the `guard` fails, and start etcd.

    The token depends on the file, so members with different data cannot join. Without
    an `initial_cluster`, the member is the only one, and may have a new address.
    """
    choose = [
        """name=restored; cluster="$name=$(echo "$peers" | sed "s/,/,$name=/g")\"""",
        *_choose_file_lines(prefix),
    ]
    if initial_cluster:
        choose = [
            f"name={quote(machine.label)}; cluster={quote(initial_cluster)}",
            'case "$cluster," in *"$name=${peers%%,*},"*) ;; *)',
            '  fail "For a new address, choose one member only and add the others."',
            "esac",
            _REQUIRE_FILE,
            'file="$RESTORE_FILE"',
        ]
    command = (
        "etcdutl",
        '--name="$name" --initial-advertise-peer-urls="$peers"',
        '--initial-cluster="$cluster" --initial-cluster-token="$token"',
        f'--bump-revision={bump} --mark-compacted --skip-hash-check="$is_copy"',
    )
    return subshell(
        *machine.locate(),
        *machine.confirm(),
        *machine.identify(),
        *choose,
        """[ -f "$file" ] || fail "$file is missing. Copy the survivors' files """
        """here.\"""",
        *_READ_FILE,
        f'inputs="$sum $cluster {prefix} {bump}"',
        'token=restore-$(echo "$inputs" | sha256sum | cut -c1-8)',
        'new="$data/$token"; old="$data/before-$token"',
        'if [ ! -e "$old" ]; then',
        *indent(REQUIRE_STOPPED),
        '  [ -d "$data/member" ] ||',
        '    { mkdir "$data/member"; chown --reference="$data" "$data/member"; }',
        '  [ ! -d "$data/member/snap" ] || [ -d "$data/member/wal" ] ||',
        '    fail "$data/member has no WAL. Move it aside, and do not use --wal-dir."',
        # Only a snapshot ends with a checksum.
        '  is_copy=true; [ $(($(wc -c <"$file") % 512)) != 32 ] || is_copy=false',
        '  if [ ! -e "$new" ]; then',
        *indent(indent("\n".join(restore_lines('"$file"', command)).splitlines())),
        "  fi",
        *indent(guard),
        '  mv -T "$data/member" "$old"',
        '  echo "Restored $file. The old data is in $old."',
        "else",
        '  echo "An earlier run restored this file. To do it again, rename $old."',
        "fi",
        '[ -e "$data/member" ] && [ ! -e "$new" ] || mv -T "$new" "$data/member"',
        *machine.start(),
    )


def alarms_script(connect: Sequence[str], names: Mapping[str, str]) -> str:
    """Disarm restored alarms. `names` has the old members by hexadecimal ID."""
    legend = ", ".join(f"{name} was {int(key, 16)}" for key, name in names.items())
    return subshell(
        *connect,
        "alarms=$(etcdctl alarm list -w simple)",
        '[ -n "$alarms" ] || { echo "There are no alarms."; exit 0; }',
        f"printf '%s\\n' \"$alarms\" {quote(legend)}",
        'case "$alarms" in *CORRUPT*) [ "${DISARM:-}" = yes ] ||',
        '  fail "If you restored the data of an undamaged member, set DISARM=yes."',
        "esac",
        "etcdctl alarm disarm >/dev/null",
        'echo "The alarms are disarmed."',
    )


def reset_script(machine: Machine, prefix: str, guard: Sequence[str]) -> str:
    """Let k3s or RKE2 continue alone with this server's data, once for each save."""
    return subshell(
        *machine.locate(),
        *machine.confirm(),
        f"saved={prefix}.saved",
        '[ -d "$saved" ] || fail "$saved is missing. Save this member first."',
        'if [ ! -e "$saved/reset" ]; then',
        *indent(REQUIRE_STOPPED),
        '  [ ! -f "$saved/unfit" ] ||',
        '    fail "Choose another member. $(cat "$saved/unfit")"',
        '  file="$saved/snapshot.db"',
        *indent([*_READ_FILE, *guard]),
        '  cp -a "$data" "$(mktemp -d "$saved/before-reset.XXXXXX")"',
        f"  {machine.installer.reset_program} server --cluster-reset \\",
        "    ${SERVER_FLAGS:-}",
        '  touch "$saved/reset"',
        "fi",
        *machine.start(),
    )
