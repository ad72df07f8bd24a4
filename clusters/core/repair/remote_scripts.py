"""The shell scripts that `etcdpanel repair` runs over SSH. They contain no secrets.

Each one that changes a machine first checks that it is as it was last seen.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from shlex import quote

from clusters.core.repair import wal_scripts
from clusters.core.repair.machine_lines import (
    DATA_TESTS,
    READ_IDS,
    Machine,
)
from clusters.core.repair.restore_scripts import REQUIRE_STOPPED, subshell
from clusters.core.repair.restore_targets import INSTALLERS, OTHER, STOPPED_POD

CHANGED = "Its data or settings have changed since they were read."
# sudo may have shortened the PATH. A script of an interrupted run may still be running.
_BEGIN = (
    'export LC_ALL=C PATH="$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin"; umask 077',
    'exec 9</run; flock -w 300 9 || fail "Another repair is running on this machine."',
)
# A restore is complete once this folder exists; two renames then put it in place.
_PREPARED = 'prepared="$data/etcdpanel-restore"'
_IS_HALF_MOVED = '[ ! -e "$data/member" ] && [ -d "$prepared/member" ]'
_STAMP = (
    "stamp() {",
    """  { stat -Lc '%s %y %i' "$db" "$wal"/*.wal; cat "$config"; } 2>/dev/null |""",
    "    sha256sum | cut -c1-16",
    "}",
)
_SET_ASIDE = (
    'old="$data/before-repair-$(date -u +%Y%m%dT%H%M%SZ)"',
    '[ ! -e "$old" ] || old="$old.$$"',
    '[ ! -e "$data/member" ] || mv -T "$data/member" "$old"',
)


def detect_script() -> str:
    """Print the name of the installer."""
    return subshell(
        *_BEGIN,
        "unit=$(systemctl cat etcd 2>/dev/null | grep -v '^ *#') || true",
        *_list_detections(),
        f"echo {OTHER}",
    )


def _list_detections() -> Iterator[str]:
    for name, one in INSTALLERS.items():
        if one.is_static_pod:
            test = f"[ -f {one.config} ] || [ -f {STOPPED_POD} ]"
        elif one.has_flags_in_unit:
            test = 'echo "$unit" | grep -q -- --initial-advertise-peer-urls'
        elif one.config:  # Debian's unit has %p for its name
            test = (
                'echo "$unit" | sed s/%p/etcd/ |'
                f' grep -q "^EnvironmentFile=-*{one.config}$" &&'
                ' ! echo "$unit" | grep -q -- --initial-advertise-peer-urls'
            )
        elif one.unit:
            test = f"[ -d {one.data_dir} ]"
        else:
            continue
        yield f"if {test}; then echo {name}; exit; fi"


@dataclass(frozen=True, slots=True)
class MachineScripts:
    """The scripts for a machine whose installer has a settings file."""

    machine: Machine

    def _reading(self, *lines: str) -> str:
        machine = self.machine
        return subshell(
            *_BEGIN,
            *machine.locate(),
            *machine.require_located(),
            *machine.identify(),
            f'home="$data"; {_PREPARED}',
            f'if {_IS_HALF_MOVED}; then data="$prepared"; wal="$data/member/wal"; fi',
            *DATA_TESTS,
            *_STAMP,
            *lines,
        )

    def _changing(self, *lines: str) -> str:
        machine = self.machine
        return subshell(
            *_BEGIN,
            *machine.locate(),
            *machine.require_located(),
            *machine.identify(),
            _PREPARED,
            f'if {_IS_HALF_MOVED}; then mv -T "$prepared/member" "$data/member"; fi',
            'rm -rf "$prepared" "$prepared.incomplete"',
            *DATA_TESTS,
            *_STAMP,
            *lines,
        )

    def look(self) -> str:
        """Print facts as NAME=VALUE, each on one line."""
        machine, installer = self.machine, self.machine.installer
        is_on = f"[ -f {installer.config} ]"
        is_active = "false"
        if unit := installer.unit:
            is_on = f"systemctl is-enabled --quiet {unit} 2>/dev/null"
            is_active = f'[ "$(systemctl show -p MainPID --value {unit})" != 0 ]'
        return self._reading(
            *READ_IDS,
            'show() { printf \'%s=%s\\n\' "$1" "$(printf %s "$2" | tr \'\\n\' '
            "' ')\"; }",
            'flag() { key=$1; shift; if "$@"; then show "$key" yes; fi; }',
            f"is_on() {{ {is_on}; }}; is_active() {{ runs || {is_active}; }}",
            "replaceable() (",
            *machine.require_replaceable(),
            ")",
            "startable() (",
            *machine.require_startable(),
            ")",
            'show name "$name"; show peers "$peers"; show addresses "$(hostname -I)"',
            f'show clients "$({machine.read("advertise-client-urls")})"',
            f'show listens "$({machine.read("listen-peer-urls")})"',
            'show cluster_id "$wal_id"; show member_id "$own_id"; show stamp '
            '"$(stamp)"',
            "flag is_locked runs",
            "flag has_data has_data; flag runs is_active; flag is_enabled is_on",
            'show size "$(du -cbL "$db" "$wal"/*.wal 2>/dev/null | tail -n 1 | '
            'cut -f1)"',
            'folder="$home"; until [ -d "$folder" ]; do folder=$(dirname '
            '"$folder"); done',
            'show free "$(df -B1 --output=avail "$folder" | tail -n 1)"',
            'show origin "$(cd "$data/member" 2>/dev/null && ls -d '
            'restored-*.db 2>/dev/null)"',
            'for old in "$home"/before-* "$data"/member/restored-*.db; do',
            '  [ ! -e "$old" ] || show old "$old"',
            "done",
            'show not_replaceable "$(replaceable 2>&1)"',
            'show not_startable "$(startable 2>&1)"',
            "! etcdutl snapshot restore --help 2>&1 | grep -q bump-revision ||",
            "  show can_restore yes",
            '! head -c 4 "$(command -v etcd)" 2>/dev/null | grep -q ELF ||',
            '  show version "$(env -i "$(command -v etcd)" --version | head -n 1)"',
        )

    def archive(self) -> str:
        """Print the database and the WAL as a tar archive."""
        return self._reading(*wal_scripts.ARCHIVE, "archive")

    def apply_wal(self, commit: str, size: int) -> str:
        """Print a snapshot with the writes of the WAL, and remove the copy again."""
        return self._reading(
            *wal_scripts.ARCHIVE,
            f"commit={quote(commit)}; need={2 * size + (128 << 20)}",
            'for folder in /var/tmp "$home" /tmp ""; do',
            '  [ -n "$folder" ] || fail "Applying the WAL needs $need bytes in '
            '/var/tmp."',
            '  [ "$(df -B1 --output=avail "$folder" | tail -n 1)" -lt "$need" '
            "] || break",
            "done",
            'work=$(mktemp -d "$folder/etcdpanel-wal.XXXXXX")',
            """trap 'rm -rf "$work"' EXIT; trap 'exit 1' HUP INT TERM PIPE""",
            "(",
            'archive | tar -xf - -C "$work"',
            *wal_scripts.APPLY_WAL,
            'cat "$applied"',
            ")",
        )

    def origin(self, name: str) -> str:
        """Print the file from which the member's data was restored."""
        return self._reading(f'cat "$data"/member/{quote(name)}')

    def log(self) -> str:
        return subshell(*_BEGIN, *self.machine.show_log(200))

    def stop(self, cluster_id: str, *, was_running: bool) -> str:
        is_same = f'[ "$wal_id" = {quote(cluster_id or "0")} ]'
        return self._changing(
            *READ_IDS,
            f'{is_same}{"" if was_running else " && ! runs"} || fail "{CHANGED}"',
            *self.machine.stop(disable=True),
        )

    def start(self, stamp: str) -> str:
        """Recreate a static Pod, because the kubelet delays one that has crashed."""
        machine = self.machine
        stop = machine.stop() if machine.installer.is_static_pod else []
        return self._changing(*_require_unchanged(stamp), *stop, *machine.start())

    def set_aside(self, stamp: str) -> str:
        return self._changing(*_require_unchanged(stamp), *_SET_ASIDE)

    def join(self, cluster: str) -> str:
        """Start a machine without data; `cluster` is from `format_cluster`."""
        machine = self.machine
        return self._changing(
            f'! has_data || fail "{CHANGED}"',
            *machine.create_folder(),
            f'cluster="{cluster}"',
            *machine.configure(),
            *machine.start(),
        )

    def restore(self, stamp: str, origin: str, sha256: str, bump: int) -> str:
        """Restore standard input, and keep it in the new data as the file `origin`."""
        program, *flags = restore_command(bump)
        return self._changing(
            *_require_unchanged(stamp),
            *self.machine.create_folder(),
            f'work="$prepared.incomplete"; mkdir "$work"; file="$work"/{quote(origin)}',
            """trap 'rm -rf "$work"' EXIT""",
            'cat >"$file"',
            f'[ "$(sha256sum <"$file" | cut -c1-64)" = {quote(sha256)} ] ||',
            '  fail "The file did not arrive intact."',
            ONLY_MEMBER,
            'is_copy=true; token="restore-$(date +%s%N)"',
            f'{program} snapshot restore "$file" --data-dir="$work/data" \\',
            *(f"  {flag} \\" for flag in flags),
            '  >"$work/log" 2>&1 || fail "$(tail -n 1 "$work/log")"',
            'mv "$file" "$work/data/member/"',
            'owner=$(stat -Lc %u:%g "$data/member" 2>/dev/null) || owner="$user:"',
            'chown -R "$owner" "$work/data"; sync -f "$work"',
            *_require_unchanged(stamp),
            "trap '' HUP INT TERM PIPE",
            'mv -T "$work/data" "$prepared"',
            *_SET_ASIDE,
            'mv -T "$prepared/member" "$data/member"; rmdir "$prepared"',
            *self.machine.start(),
        )


def _require_unchanged(stamp: str) -> list[str]:
    return [*REQUIRE_STOPPED, f'[ "$(stamp)" = {quote(stamp)} ] || fail "{CHANGED}"']


ONLY_MEMBER = (
    """name=restored; cluster="$name=$(echo "$peers" | sed "s/,/,$name=/g")\""""
)


def restore_command(bump: int) -> tuple[str, ...]:
    """Return the program and flags for $name, $peers, $cluster, $token and $is_copy."""
    return (
        "etcdutl",
        '--name="$name" --initial-advertise-peer-urls="$peers"',
        '--initial-cluster="$cluster" --initial-cluster-token="$token"',
        f'--bump-revision={bump} --mark-compacted --skip-hash-check="$is_copy"',
    )
