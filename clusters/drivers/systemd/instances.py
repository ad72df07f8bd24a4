"""Creating, starting, stopping and removing the units of members."""

from base64 import b64decode, b64encode
from typing import Any

from clusters.core.errors import BackendError
from clusters.core.hosts.secret_flags import redact_log_line
from clusters.core.hosts.systemd_layout import (
    FILES_FOLDER,
    data_dir,
    program_path,
    unit_name,
)
from clusters.core.text import say
from clusters.drivers.base import (
    STOP_SECONDS,
    WAL_DIR,
    Files,
    LaunchSpec,
    encode_files,
    first_certificate,
)
from clusters.drivers.systemd import names, unit_file
from clusters.drivers.systemd.errors import instance_missing_error
from clusters.drivers.systemd.shell import (
    TIMEOUT_SECONDS,
    Output,
    RemoteShell,
    Script,
    Values,
)

_PATHS = """
file=$units/$unit folder=$instances/$name link=$units/multi-user.target.wants/$unit
drop_in=$units/$unit.d/restart.conf mounts=$units/$unit.d/etcdpanel-mounts.conf
"""
# Reads the unit, unless it is missing or belongs to another instance of this name.
_OPEN = (
    _PATHS
    + """
tag= data= program=
if [ -f "$file" ]; then
    while IFS= read -r line; do
        case $line in
        SyslogIdentifier=*) tag=${line#*=};;
        ReadWritePaths=*) data=${line#*=};;
        ExecStart=*) line=${line#*=}; program=${line%% *};;
        esac
    done <"$file"
fi
exists() { [ "$tag" = "$identifier" ]; }
has_wal() { set -- "$data"/WAL_DIR/*.wal; [ -e "$1" ]; }
enable() { mkdir -p "${link%/*}"; ln -sfn "$file" "$link"; sync -d "${link%/*}"; }
disable() { [ ! -L "$link" ] || { rm "$link"; sync -d "${link%/*}"; }; }
remove_drop_in() { rm -f "$drop_in"*; rmdir "${drop_in%/*}" 2>/dev/null || :; }
""".replace("WAL_DIR", WAL_DIR)
)
_READ = _OPEN + 'exists || fail instance_missing "$id"\n'
_CHANGE = 'lock "instance.$name"\n' + _READ

# systemd loads a new unit when it is first used, so no reload is needed.
_CREATE = Script(
    "create-instance",
    _PATHS
    + """
lock "instance.$name"
lock "volume.$volume" 8
[ ! -e "$file" ] && [ ! -L "$file" ] || fail name_taken "$unit"
[ -d "$data" ] || fail volume_missing "$data"
[ -x "$program" ] || fail release_missing "$program"
undo='rm -f "$units/.$unit"; [ -e "$file" ] || rm -rf "$folder"'
[ ! -e "$folder" ] || rm -rf "$folder"
mkdir -p "$folder"
write "$units/.$unit" "$text"
sync -d "$units/.$unit"
fence
mv -T "$units/.$unit" "$file"
undo=:
sync -d $units $instances
""",
)

# systemd follows no link in the unit's RequiresMountsFor, so a drop-in names the
# target. It is written at each start, because the data may have moved to another disk.
_AWAIT_LINKED_MOUNT = r"""
await_linked_mount() {
    target=$(readlink -m $volumes) wanted=
    if [ "$target" != $volumes ]; then
        target=$(printf %s "$target" | sed 's/[\\"]/\\&/g; s/%/%%/g')
        wanted=$(printf '[Unit]\nRequiresMountsFor="%s"' "$target")
    fi
    [ "$wanted" != "$(cat "$mounts" 2>/dev/null)" ] || return 0
    mkdir -p "${mounts%/*}"
    if [ -n "$wanted" ]; then
        write "$mounts.new" "$wanted
"
        sync -d "$mounts.new"
        mv -T "$mounts.new" "$mounts"
    else
        rm "$mounts"
    fi
    sync -d "${mounts%/*}" $units
    systemctl daemon-reload
}
"""

_START = Script(
    "start-instance",
    _CHANGE
    + _AWAIT_LINKED_MOUNT
    + """
[ -d "$data" ] || fail volume_missing "$data"
[ ! -e "$drop_in" ] || [ -d "$data/proxy" ] || has_wal ||
    systemctl -q is-active "$unit" || fail volume_missing "$data"
[ -x "$program" ] || fail release_missing "$program"
if [ -e "$folder/started" ]; then
    "$program" --version >/dev/null 2>&1 || fail release_missing "$program"
else
    mkdir -p "$folder"
    touch "$folder/started"
fi
# An interrupted change may have left systemd with an earlier file of this name.
case $(systemctl show -p SyslogIdentifier,NeedDaemonReload "$unit") in
*=yes*) systemctl daemon-reload;;
*"=$identifier"*) ;;
*) systemctl daemon-reload;;
esac
# etcd would start, and exit for a lack of permission. A drop-in may lift the sandbox.
[ "$(readlink -m $volumes)" = $volumes ] ||
    systemctl show -p ProtectHome,PrivateTmp --value "$unit" | grep -q -v -x yes ||
    need_visible $volumes
await_linked_mount
fence
if ! systemctl start "$unit"; then
    explain_unit "$unit" "$program"
    journalctl -q -a -o cat -n 4 -u "$unit" | report_lines log
    fail start_failed "$unit"
fi
[ ! -e "$drop_in" ] || enable
""",
)

# A unit that is only stopped would return at the next boot.
_STOP = Script(
    "stop-instance",
    _CHANGE
    + """
was_enabled=
[ ! -L "$link" ] || was_enabled=yes
disable
systemctl stop "$unit"
[ -z "$was_enabled" ] || systemctl daemon-reload
""",
)

# No grace period, as on other hosts: etcd has written everything that it acknowledged.
# Touching the release's folder tells the cleanup when it was last used.
_REMOVE = Script(
    "remove-instance",
    'lock "instance.$name"\n'
    + _OPEN
    + """
exists || exit 0
disable
systemctl stop --no-block "$unit" 2>/dev/null || :
systemctl kill -s KILL "$unit" 2>/dev/null || :
systemctl stop "$unit" || ! systemctl -q is-active "$unit"
systemctl reset-failed "$unit" 2>/dev/null || :
touch -c "${program%/*}" || :
rm -f "$mounts"*
remove_drop_in
rm -rf "$folder"
rm "$file"
sync -d $units
systemctl daemon-reload
""",
)

# A v2 proxy has no WAL. A stopped member stays disabled until it is started.
_SET_POLICY = Script(
    "set-restart-policy",
    _CHANGE
    + f"""
needed="$data/{WAL_DIR}/*.wal"
[ ! -d "$data/proxy" ] || needed=$data/proxy
mkdir -p "${{drop_in%/*}}"
undo='rm -f "$drop_in.new"'
write "$drop_in.new" "$(printf "$text" "$needed" "$needed")
"
sync -d "$drop_in.new"
mv -T "$drop_in.new" "$drop_in"
undo=:
sync -d "${{drop_in%/*}}" $units
case $(systemctl is-active "$unit") in active | activating) enable; esac
systemctl daemon-reload
""",
)

_UNSET_POLICY = Script(
    "unset-restart-policy",
    _CHANGE + "disable\nremove_drop_in\nsync -d $units\nsystemctl daemon-reload\n",
)

# The arguments are pairs of a name and its content in Base64.
_PUT_FILES = Script(
    "put-files",
    _CHANGE
    + f"""
files=$folder/{FILES_FOLDER}
install -d -g $user -m 750 "$files"
umask 077
undo='rm -f "$files/.new"'
while [ $# -gt 0 ]; do
    rm -f "$files/.new"
    printf %s "$2" | base64 -d >"$files/.new"
    chown $user: "$files/.new"
    sync -d "$files/.new"
    mv -T "$files/.new" "$files/$1"
    shift 2
done
sync -d "$files"
""",
)

# The key in the same file stays on the machine.
_READ_CERTIFICATE = Script(
    "read-certificate",
    _READ
    + f"""
pem=$folder/{FILES_FOLDER}/$file_name
[ -f "$pem" ] || exit 0
sed -n '/^-----BEGIN CERTIFICATE/,/^-----END CERTIFICATE/p' "$pem" | report_lines pem
""",
)

_READ_PUBLIC_FILE = Script(
    "read-public-file",
    _READ
    + f"""
public=$folder/{FILES_FOLDER}/$file_name
[ -f "$public" ] || exit 0
cat "$public" >/dev/null  # the pipe would report an unreadable file as empty
base64 "$public" | report_lines content
""",
)

_HOLDS_DATA = Script("holds-data", _READ + "! has_wal || report data yes\n")

_READ_RECORD = Script(
    "read-instance",
    _READ + f"grep -m 1 '^{unit_file.RECORD_PREFIX}' \"$file\" | report_lines record\n",
    root=False,
)

# The journal may not have stored the last lines of a member that has just exited.
_LOG_TAIL = Script(
    "read-log",
    """
tag=$(sed -n 's/^SyslogIdentifier=//p' "$units/$unit" 2>/dev/null || :)
[ -n "$tag" ] || exit 0
systemctl -q is-active "$unit" || timeout 3 journalctl --sync || :
journalctl -q -a -o cat -n "$lines" -t "$tag" | report_lines log
""",
)


def create(shell: RemoteShell, launch: LaunchSpec) -> None:
    if launch.name_servers:
        raise BackendError(
            say(
                "Processes use the name servers of their machine. Other ones cannot "
                "be set."
            ),
            code="unsupported_on_host",
        )
    instance_id = names.new_instance_id(launch.name)
    values = {
        "name": launch.name,
        "unit": unit_name(launch.name),
        "volume": names.check_name(launch.volume),
        "data": data_dir(launch.volume, shell.data_folder),
        "program": program_path(names.check_name(launch.version)),
        "text": unit_file.format_unit(launch, instance_id, shell.data_folder),
    }
    shell.run(_CREATE, values)


def start(shell: RemoteShell, instance_id: str) -> None:
    _run(shell, _START, instance_id)


def stop(shell: RemoteShell, instance_id: str) -> None:
    _run(shell, _STOP, instance_id, timeout=TIMEOUT_SECONDS + STOP_SECONDS)


def remove(shell: RemoteShell, instance_id: str) -> None:
    if names.name_in(instance_id):
        _run(shell, _REMOVE, instance_id)


def set_restart_policy(shell: RemoteShell, instance_id: str, *, restarts: bool) -> None:
    script = _SET_POLICY if restarts else _UNSET_POLICY
    _run(shell, script, instance_id, {"text": unit_file.RESTART_DROP_IN})


def put_files(shell: RemoteShell, instance_id: str, files: Files) -> None:
    pairs = [
        part
        for name, content in encode_files(files).items()
        for part in (names.check_name(name), b64encode(content).decode())
    ]
    _run(shell, _PUT_FILES, instance_id, {"files": pairs})


def read_certificate(shell: RemoteShell, instance_id: str, name: str) -> str:
    values = {"file_name": names.check_name(name)}
    lines = _run(shell, _READ_CERTIFICATE, instance_id, values).all("pem")
    return first_certificate("\n".join(lines))


def read_public_file(shell: RemoteShell, instance_id: str, name: str) -> bytes:
    values = {"file_name": names.check_name(name)}
    lines = _run(shell, _READ_PUBLIC_FILE, instance_id, values).all("content")
    return b64decode("".join(lines))


def holds_data(shell: RemoteShell, instance_id: str) -> bool:
    return bool(_run(shell, _HOLDS_DATA, instance_id).one("data"))


def read_record(shell: RemoteShell, instance_id: str) -> dict[str, Any]:
    return unit_file.parse_record(_run(shell, _READ_RECORD, instance_id).one("record"))


def log_tail(shell: RemoteShell, name: str, lines: int) -> tuple[str, ...]:
    values: Values = {"unit": unit_name(names.check_name(name)), "lines": max(lines, 0)}
    return tuple(map(redact_log_line, shell.run(_LOG_TAIL, values).all("log")))


def _run(
    shell: RemoteShell,
    script: Script,
    instance_id: str,
    values: Values | None = None,
    timeout: float = TIMEOUT_SECONDS,
) -> Output:
    name = names.name_in(instance_id)
    if not name:
        raise instance_missing_error(instance_id, shell.ssh.label)
    instance = {
        "id": instance_id,
        "name": name,
        "unit": unit_name(name),
        "identifier": unit_file.log_identifier(instance_id),
    }
    return shell.run(script, {**instance, **(values or {})}, timeout=timeout)
