"""Shell scripts that restore a snapshot on a member of an external cluster.

Each runs in a subshell that stops at the first error, so it can be pasted. None deletes
data. They work inside the data directory, which may be a mount point.

`repair` uses the same lines. The restored data gets the name $new only when it is
complete, and two renames then put it in place. So after any interruption, either
`member` exists, or $new can become it.
"""

from collections.abc import Sequence
from shlex import quote

from clusters.core.etcd.password_prompt import ASK_MISSING_PASSWORD
from clusters.core.repair.restore_targets import Installer

_FAIL = "fail() { printf '%s\\n' \"$1\" >&2; exit 1; }"
_STOP_SECONDS = 120
_HEALTH_ATTEMPTS = 30
_TLS_VARIABLES = ("ETCDCTL_CACERT", "ETCDCTL_CERT", "ETCDCTL_KEY")
# etcd locks its database for as long as it runs.
REQUIRE_STOPPED = (
    '[ ! -f "$data/member/snap/db" ] || flock -n "$data/member/snap/db" true ||',
    '  fail "etcd still uses $data. Stop it, then repeat this step."',
)
# It sets the data aside as $old, and puts $new in its place.
SWITCH = (
    *REQUIRE_STOPPED,
    "trap '' HUP INT TERM PIPE",
    'if [ -e "$data/member" ]; then',
    '  [ ! -e "$old" ] || fail "$old exists. Move it away, then repeat this step."',
    '  mv -T "$data/member" "$old"',
    "fi",
    'mv -T "$new" "$data/member"',
)


def subshell(*lines: str) -> str:
    helpers = [_FAIL] if any("fail " in line for line in lines) else []
    return "\n".join(["(", "set -eu", *helpers, *lines, ")"])


def _check_file(file: str, sha256: str) -> str:
    return f"printf '%s\\n' {quote(f'{sha256}  {file}')} | sha256sum -c -"


def download_script(file: str, sha256: str, panel_url: str, path: str) -> str:
    """Download the file unless it is there; the token stays out of the arguments."""
    origin = quote(panel_url) if panel_url else '"${ETCDPANEL_URL%/}"'
    return subshell(
        "umask 077",
        f"if [ ! -f {file} ]; then",
        *([] if panel_url else ['  : "${ETCDPANEL_URL:?}"']),
        "  printf 'Authorization: Bearer %s\\n' \"${ETCDPANEL_TOKEN:?}\" |",
        f"    curl -fgsS -H @- -o {file}.part {origin}{quote(path)}",
        f"  mv {file}.part {file}",
        "fi",
        _check_file(file, sha256),
    )


def prepare_script(
    file: str, sha256: str, locate: Sequence[str], token: str, command: Sequence[str]
) -> str:
    """Restore next to the current data, under a name that marks it as complete last.

    The lines `locate` set $data.
    """
    return subshell(
        *locate,
        f'new="$data/{token}"',
        '[ -d "$data/member" ] || fail "$data/member is missing. Check the data '
        'directory."',
        '[ ! -d "$data/member/snap" ] || [ -d "$data/member/wal" ] ||',
        '  fail "$data/member has no WAL. These commands do not support --wal-dir."',
        '[ ! -e "$new" ] || fail "$new exists: this step is done."',
        _check_file(file, sha256),
        *restore_lines(file, command),
    )


def restore_lines(file: str, command: Sequence[str], *additions: str) -> list[str]:
    """Restore the file as $new, for the owner of $data/member, or else for $user.

    `command` is the program and its flags. The lines `additions` can add to $restored.
    """
    program, *flags = command
    return [
        'work=$(mktemp -d "$new.incomplete.XXXXXX"); restored="$work/data/member"',
        "log=$(",
        f'{program} snapshot restore {file} --data-dir="$work/data" \\',
        *(f"  {flag} \\" for flag in flags),
        """  2>&1) || fail "$(printf '%s\\n' "$log" | tail -n 1)\"""",
        *additions,
        'owner=$(stat -Lc %u:%g "$data/member" 2>/dev/null) || owner="${user:?}:"',
        'chown -R "$owner" "$restored"; sync -f "$work"',
        'mv -T "$restored" "$new"',
        'rmdir "$work/data" "$work"',
    ]


def stop_script(installer: Installer, locate: Sequence[str]) -> str:
    """Stop the member and wait until it has; empty if the installer is unknown."""
    if not installer.stop:
        return ""
    return subshell(
        *locate,
        'db="$data/member/snap/db"',
        *installer.stop,
        f'[ ! -f "$db" ] || flock -w {_STOP_SECONDS} "$db" true ||',
        '  fail "etcd still runs."',
    )


def switch_script(locate: Sequence[str], token: str) -> str:
    return _swap(locate, incoming=token, outgoing=f"before-{token}")


def undo_script(locate: Sequence[str], token: str, first: Sequence[str]) -> str:
    return _swap(locate, *first, incoming=f"before-{token}", outgoing=f"undone-{token}")


def _swap(locate: Sequence[str], *first: str, incoming: str, outgoing: str) -> str:
    """Rename both directories; a second run finishes one that ended in between."""
    return subshell(
        *first,
        *locate,
        f'new="$data/{incoming}"',
        f'old="$data/{outgoing}"',
        '[ -d "$new" ] || fail "$new is missing: this step is done, or not due yet."',
        *SWITCH,
    )


def start_script(installer: Installer, *, enable: bool) -> str:
    lines = [*(installer.enable if enable else ()), *installer.start]
    return subshell(*lines) if lines else ""


def verify_script(
    installer: Installer, url: str, cluster_id: int, *, v2: bool, user: str = ""
) -> str:
    """Wait for a quorum, and check that the member belongs to the restored cluster.

    `v2` means that etcdctl defaults to the v2 API. The operator's own variables take
    precedence over the installer's certificates, and over `user`.
    """
    files = installer.client_files if url.startswith("https:") else ()
    login = f'[ -n "${{ETCDCTL_USER:-}}" ] || export ETCDCTL_USER={quote(user)}'
    defaults = zip(_TLS_VARIABLES, files, strict=False)
    return subshell(
        *(["export ETCDCTL_API=3"] if v2 else []),
        f"export ETCDCTL_ENDPOINTS={quote(url)}",
        *(f'export {name}="${{{name}:-{file}}}"' for name, file in defaults),
        *([login] if user else []),
        f'case "${{ETCDCTL_USER:-:}}" in *:*) ;; *) {ASK_MISSING_PASSWORD} ;; esac',
        "tries=0",
        "until etcdctl endpoint health; do",
        "  tries=$((tries + 1))",
        f'  [ "$tries" -lt {_HEALTH_ATTEMPTS} ] || fail "The member is not healthy."',
        "  sleep 1",
        "done",
        f"etcdctl endpoint status -w json | grep -q '\"cluster_id\":{cluster_id},' ||",
        '  fail "The member does not run on the restored data."',
    )
