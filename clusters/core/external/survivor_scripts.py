"""Shell scripts that save the survivors of a lost quorum, and restore the best one.

`prefix` starts the names of one cluster's files in the working directory.
"""

from collections.abc import Sequence
from shlex import quote

from clusters.core.external.client_scripts import indent
from clusters.core.external.machine_scripts import Machine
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
    machine: Machine, client: Sequence[str], prefix: str, *, answers: bool
) -> str:
    """Save into a new folder, so that one of an earlier incident is never reused.

    A snapshot counts only if the URL leads to this member.
    """
    missing = (
        'fail "The member answered, but $data has no data. Check --data-dir."'
        if answers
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
        '    if etcdctl endpoint status -w simple | grep ", $id, "; then return; fi',
        "  done; false",
        "}",
        'if ! { [ -n "$id" ] && runs && answers &&',
        '  timeout 900 etcdctl snapshot save "$saved/snapshot.db"; }; then',
        '  echo "The member gives no snapshot. Copying its data directory instead."',
        '  cp -aH "$data/member" "$saved/member"',
        '  ! runs || cmp "$db" "$saved/member/snap/db" ||',
        '    fail "The data still changes. Repeat this step."',
        "fi",
        'sync -f "$saved"',
        f'ln -sfn "$saved" {prefix}.saved',
        'echo "Saved in $PWD/$saved"',
    )


def least_revision_lines(prefix: str, known: int) -> list[str]:
    """Set $least to a revision that the cluster had: the known or the saved one."""
    return [
        'command -v etcdutl >/dev/null || fail "Install etcdutl first."',
        f"least={known}; saved={prefix}.saved",
        'for copy in "$saved/snapshot.db" "$saved/member/snap/db"; do',
        '  [ -f "$copy" ] || continue',
        '  at=$(etcdutl snapshot status "$copy" -w simple | cut -d, -f2)',
        '  [ "$((${at:-0}))" -le "$least" ] || least=$(($at))',
        "done",
    ]


def compare_script(machine: Machine, prefix: str) -> str:
    """Turn what was saved into a file that has its revision in its name."""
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
        f'ln -f "$file" "{prefix}-$revision-$sum.db"',
        f'echo "Revision $revision: $PWD/{prefix}-$revision-$sum.db"',
    )


# At equal revisions, each member would choose its own file, and no quorum would form.
_REQUIRE_FILE = (
    '[ -n "${RESTORE_FILE:-}" ] || fail "Copy one file to all chosen members, even if '
    'revisions are equal, and export its path as RESTORE_FILE."'
)


def restore_script(
    machine: Machine, prefix: str, initial_cluster: str, guard: Sequence[str], bump: int
) -> str:
    """Restore the most advanced file, unless the `guard` fails, and start etcd.

    The token depends on the file, so members with different data cannot join. Without
    an `initial_cluster`, the member is the only one.
    """
    alone = """name=restored; cluster="$name=$(echo "$peers" | sed "s/,/,$name=/g")\""""
    known = f"name={quote(machine.label)}; cluster={quote(initial_cluster)}"
    names = {entry.partition("=")[0] for entry in initial_cluster.split(",")}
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
        known if initial_cluster else alone,
        *([_REQUIRE_FILE] if len(names) > 1 else []),
        f"file=${{RESTORE_FILE:-$(printf '%s\\n' {prefix}-*.db | sort -V | tail -n "
        f"1)}}",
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


def reset_script(machine: Machine, prefix: str, guard: Sequence[str]) -> str:
    """Let k3s or RKE2 continue alone with this server's data, once for each save."""
    return subshell(
        *machine.locate(),
        *machine.confirm(),
        f"saved={prefix}.saved",
        '[ -d "$saved" ] || fail "$saved is missing. Save this member first."',
        'if [ ! -e "$saved/reset" ]; then',
        *indent(REQUIRE_STOPPED),
        '  file="$saved/snapshot.db"',
        *indent([*_READ_FILE, *guard]),
        '  cp -a "$data" "$(mktemp -d "$saved/before-reset.XXXXXX")"',
        f"  {machine.installer.reset_program} server --cluster-reset \\",
        "    ${SERVER_FLAGS:-}",
        '  touch "$saved/reset"',
        "fi",
        *machine.start(),
    )
