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
    'sleep 0.5; kill "$pid"; wait "$pid" || true; trap - EXIT',
    'mv "$work/member/snap/db" "$file"',
)


def save_script(machine: Machine, client: Sequence[str], prefix: str) -> str:
    """Save into a new folder, so that one of an earlier incident is never reused.

    A snapshot counts only if the URL leads to this member.
    """
    return subshell(
        *machine.locate(),
        *client,
        "umask 077",
        'db="$data/member/snap/db"',
        '[ -d "$data/member" ] || { echo "$data has no etcd data to save."; exit 0; }',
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


def restore_script(
    machine: Machine, prefix: str, initial_cluster: str, revision: int, bump: int
) -> str:
    """Restore the most advanced file, which must have `revision`, and start etcd.

    The token depends on the file, so members with different data cannot join. Without
    an `initial_cluster`, the member is the only one.
    """
    alone = """name=restored; cluster="$name=$(echo "$peers" | sed "s/,/,$name=/g")\""""
    known = f"name={quote(machine.label)}; cluster={quote(initial_cluster)}"
    command = (
        "etcdutl",
        '--name="$name" --initial-advertise-peer-urls="$peers"',
        '--initial-cluster="$cluster" --initial-cluster-token="$token"',
        f'--bump-revision={bump} --mark-compacted --skip-hash-check="$is_copy"',
    )
    return subshell(
        *machine.locate(),
        *machine.identify(),
        known if initial_cluster else alone,
        f"file=${{RESTORE_FILE:-$(printf '%s\\n' {prefix}-*.db | sort -V | tail -n "
        f"1)}}",
        """[ -f "$file" ] || fail "$file is missing. Copy the survivors' files """
        """here.\"""",
        *_READ_FILE,
        f'[ "$revision" -ge "${{MIN_REVISION:-{revision}}}" ] ||',
        f'  fail "A survivor or backup has revision {revision}. Use that, or set '
        'MIN_REVISION=$revision to give up the later writes."',
        f'token=restore-$(echo "$sum $cluster {bump}" | sha256sum | cut -c1-8)',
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
        '  mv -T "$data/member" "$old"',
        "fi",
        '[ -e "$data/member" ] && [ ! -e "$new" ] || mv -T "$new" "$data/member"',
        'echo "Restored $file. The old data is in $old."',
        *machine.start(),
    )


def reset_script(machine: Machine, prefix: str) -> str:
    """Let k3s or RKE2 continue alone with this server's data, once for each save."""
    return subshell(
        *machine.locate(),
        f"saved={prefix}.saved",
        '[ -d "$saved" ] || fail "$saved is missing. Save this member first."',
        'if [ ! -e "$saved/reset" ]; then',
        *indent(REQUIRE_STOPPED),
        '  cp -a "$data" "$(mktemp -d "$saved/before-reset.XXXXXX")"',
        f"  {machine.installer.reset_program} server --cluster-reset",
        '  touch "$saved/reset"',
        "fi",
        *machine.start(),
    )
