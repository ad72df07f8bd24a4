"""Scripts that print raw facts about a machine as NAME=VALUE, and change nothing."""

import base64
from collections.abc import Iterable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from shlex import join, quote
from urllib.parse import urlsplit

from clusters.core.repair.restore_scripts import subshell
from clusters.core.repair.restore_targets import INSTALLERS
from clusters.core.repair.unit_files import BINARY

# sudo may have shortened the PATH. A script of an interrupted run may still be running.
BEGIN = (
    'export LC_ALL=C PATH="$PATH:/usr/local/sbin:/usr/local/bin:/usr/sbin"; umask 077',
    'exec 9</run; flock -w 300 9 || fail "Another repair is running on this machine."',
    """show() { printf '%s=%s\\n' "$1" "$(printf %s "$2" | tr '\\n' ' ')"; }""",
)
_PROPERTIES = (
    "DropInPaths,NeedDaemonReload,ActiveState,SubState,NRestarts,"
    "ExecMainStartTimestampMonotonic"
)
_LIST_UNITS = r"""folders=$(systemctl show -p UnitPath 2>/dev/null | cut -d= -f2)
{ for folder in $folders; do
    grep -lsE '^\s*ExecStart=.*etcd' "$folder"/*.service "$folder"/*.service.d/*.conf
    ls -d "$folder"/*etcd*.service "$folder"/*.wants/*etcd*@*.service \
      "$folder"/*etcd*@*.service.d
  done
  systemctl list-units --all --plain --no-legend '*etcd*@*.service'
} 2>/dev/null | grep -oE '[^/ ]*[^/ @]\.service' | sort -u | while read -r unit; do
  systemctl show -p Id -- "$unit" | sed s/^Id=/unit=/
done"""
_SHOW_FILE = """if [ "$file" -ef /dev/null ]; then show file " $file"
elif [ ! -f "$file" ]; then :
elif head -c 4 "$file" | grep -q ELF || [ "$(wc -c <"$file")" -gt 1000000 ]; then
  show file "{binary} $file"
else show file "$(base64 <"$file" | tr -d '\\n') $file"; fi"""

# Without bash, or with any other error, it shows nothing.
_PROBE = """probe() {
  said=$(timeout 4 bash -c ': <>"/dev/tcp/$0/$1"' "$2" "$3" 2>&1 || echo "exit $?")
  case "$said" in
    *refused*) show refused "$1" ;;
    *"exit 124" | *"No route"* | *unreachable*) show blocked "$1" ;;
  esac
}"""


@dataclass(frozen=True, slots=True)
class Output:
    """What a script has printed. A name can have several values."""

    lines: str = ""

    def __getitem__(self, name: str) -> str:
        return ("", *self.get_all(name))[-1]

    def get_all(self, name: str) -> tuple[str, ...]:
        pairs = (line.partition("=") for line in self.lines.split("\n"))
        return tuple(value.strip("\r") for key, _, value in pairs if key == name)

    def read_files(self) -> dict[str, str]:
        pairs = (one.partition(" ") for one in self.get_all("file"))
        return {
            path: base64.b64decode(content).decode(errors="surrogateescape")
            for content, _, path in pairs
        }

    def read_properties(self) -> Mapping[str, str]:
        names = ("Id", "UnitPath", "ManagerEnvironment", "Hostname", "MachineID")
        return {name: self[name] for name in (*names, "DropInPaths")}


def detect_script() -> str:
    """Print each `unit` that may run etcd, and an `installer` with its own etcd."""
    own = (
        f"[ ! -d {one.data_dir} ] || show installer {name}"
        for name, one in INSTALLERS.items()
        if name in one.data_dir and one.reset_program
    )
    return subshell(*BEGIN, *own, "set +e", _LIST_UNITS)


def probe_script(urls: Iterable[str]) -> str:
    """Print each URL to which a connection is `refused` or `blocked`."""
    probes = []
    for url in urls:
        with suppress(ValueError):
            if (parts := urlsplit(url)).scheme.startswith("http") and parts.port:
                words = ("probe", url, parts.hostname or "", str(parts.port))
                probes.append(f"{join(words)} &")
    return subshell(*BEGIN, _PROBE, *probes, "wait")


def survey_script(unit: str, patterns: Iterable[str]) -> str:
    """Print the files, and the properties of any unit."""
    words = ("*".join(map(quote, one.split("*"))) for one in sorted(patterns))
    properties = (
        f'unit={quote(unit)}; show Id "$unit"; show Hostname "$(uname -n)"',
        'show MachineID "$(cat /etc/machine-id 2>/dev/null)"',
        'show ManagerEnvironment "$(systemctl show-environment)"',
        'show Uptime "$(cut -d. -f1 /proc/uptime)"; systemctl show -p UnitPath',
        f'systemctl show -p {_PROPERTIES} -- "$unit"',
        # Until a reload, a restart uses these instead of the files.
        'systemctl show -p ExecStart,Environment -- "$unit" | tr " " "\\n" |',
        "  grep -i force.new.cluster | sed s/^/Loaded=/",
    )
    return subshell(
        *BEGIN,
        *(properties if unit else ()),
        f"for file in {' '.join(words)}; do",
        _SHOW_FILE.format(binary=base64.b64encode(BINARY.encode()).decode()),
        "done",
    )
