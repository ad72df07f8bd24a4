"""Shell lines with which the restore commands find an installer's data directory."""

from shlex import quote

from clusters.core.repair.restore_targets import (
    NAME_PLACEHOLDER,
    STOPPED_POD,
    Installer,
)

_ASK_NAME = '"${MEMBER_NAME:?Set it to the --name of this member.}"'
_READ_LINE = (
    r"""setting() { sed -n "s/^[ -]*$1=//p" "$config" 2>/dev/null | tail -n 1 | """
    r"""tr -d "\"'\r" | sed 's/ *$//'; }"""
)
# The unit and its drop-ins can set variables too, which the file overrides.
_READ_VARIABLE = (
    r"""of_unit=$(systemctl show -p Environment --value etcd 2>/dev/null | """
    r"""tr ' ' '\n')"""
    "\n"
    r"""setting() { { printf '%s\n' "$of_unit"; """
    r"""cat "$config"; } 2>/dev/null | sed -n "s/^ *$1=//p" | tail -n 1 | """
    r"""tr -d "\"'\r" | sed 's/ *$//'; }"""
)
_READ_FLAG = (
    r"""setting() { sed -n "/^ *#/!s/.*--$1[= ] *\([^ \\\\]*\).*/\1/p" "$config" """
    r"""2>/dev/null | tail -n 1 | tr -d "\"'\r" | sed "s/%H/$(hostname)/"; }"""
)
# A Pod's paths are those of its container. The longest mount that has one counts.
_ON_HOST = r"""on_host() { [ -z "$1" ] || tr -d "\"'\r" <"$config" | awk -v dir="$1/" '
  function end() {
    if (f["path:"]) host[f["name:"]] = f["path:"]
    at = f["mountPath:"]; sub(/\/$/, "", at)
    if (at && index(dir, at "/") == 1 && length(at) > length(best)) {
      best = at; volume = f["name:"] }
    split("", f) }
  /^ *- / || /^ *volumes:/ { end(); sub(/- /, "") }
  { key = $1; sub(/^ *[^ ]* */, ""); f[key] = $0 }
  END { end(); rest = substr(dir, length(best) + 1); sub(/\/*$/, "", rest)
    print host[volume] rest }'; }""".splitlines()


def locate_lines(name: str, installer: Installer, data_dir: str) -> list[str]:
    """Set $data and $wal. The machine's settings replace the installer's default.

    A name that the cluster reports must not lead out of the data directory.
    """
    word = quote(name) if name and name.isprintable() else _ASK_NAME
    is_path = "/" in name or name in {".", ".."}
    parts = (part and quote(part) for part in data_dir.split(NAME_PLACEHOLDER))
    data = f"data={(_ASK_NAME if is_path else word).join(parts)}"
    if not installer.config:
        return [data, 'wal="${WAL_DIR:-$data/member/wal}"']
    is_pod = installer.is_static_pod
    in_unit = _READ_FLAG if installer.has_flags_in_unit else _READ_VARIABLE
    flags = ("data-dir", "wal-dir")
    if not (is_pod or installer.has_flags_in_unit):
        flags = ("ETCD_DATA_DIR", "ETCD_WAL_DIR")
    lines = [
        data,
        f"config={installer.config}",
        *([f'[ -f "$config" ] || config={STOPPED_POD}'] if is_pod else []),
        _READ_LINE if is_pod else in_unit,
        f"dir=$(setting {flags[0]}); wal=$(setting {flags[1]})",
    ]
    if is_pod:
        lines += [*_ON_HOST, 'dir=$(on_host "$dir"); wal=$(on_host "$wal")']
    if data_dir == installer.data_dir:
        lines.append('data="${dir:-$data}"')
    return [*lines, 'wal="${wal:-$data/member/wal}"']
