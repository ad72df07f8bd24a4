"""The shell code that precedes every script on a machine.

A timeout ends the wait for a command, not the command. A change therefore takes the
`lock` of its object and passes a `fence`, which rejects it if it has expired, if a
change that was issued later has already run, or if the panel has stopped listening.
Times are the machine's uptime in hundredths of a second, so no wall clock is involved.
"""

from clusters.core.hosts import systemd_layout as layout

_HIDDEN = " | ".join(f"{folder}/*" for folder in layout.HIDDEN_DIRS)

# Reports go to descriptor 3. `undo` is the script's cleanup, however it ends.
PRELUDE = rf"""
set -eu
umask 022
export LC_ALL=C TZ=UTC SYSTEMD_PAGER= PATH="$PATH:/usr/sbin:/usr/bin:/sbin:/bin"
cd /
units={layout.UNITS_DIR} instances={layout.INSTANCES_DIR} prefix={layout.UNIT_PREFIX}
releases={layout.RELEASES_DIR} user={layout.USER}
locks=/run/etcdpanel undo=: boot=
trap 'finish $?' EXIT
trap 'exit 143' HUP INT TERM PIPE

report() {{ printf '\n@%s %s\n' "$1" "${{2-}}" >&3; }}
report_lines() {{ echo >&3; sed "s/^/@$1 /" >&3; }}
# report_text KEY TEXT: as report_lines, but it starts no process and skips empty lines.
report_text() {{
    set -f; IFS='
'
    for text_line in $2; do report "$1" "$text_line"; done
    set +f; unset IFS
}}
fail() {{ report failed "$*"; exit 1; }}
need_root() {{ [ -n "$is_root" ] || fail needs_root; }}
read_uptime() {{ read -r now _ </proc/uptime; now=${{now%.*}}${{now#*.}}; }}
finish() {{
    set +e
    eval "$undo" >/dev/null 2>&1
    [ -z "$boot" ] || {{ read_uptime; report clock "$boot $now"; }}
    exit "$1"
}}

fence() {{
    read_uptime
    [ "$boot" = "$issued_boot" ] || fail late
    [ "$issued" -le "$now" ] && [ "$now" -lt "$expires" ] || fail late
    report alive
}}

# lock NAME [DESCRIPTOR]; the file holds the issue time of the latest change.
lock() {{
    [ -d $locks ] || mkdir -p -m 700 $locks
    eval "exec ${{2-9}}>>\"\$locks/\$1\""
    flock -w "$lock_seconds" "${{2-9}}" || fail busy "$1"
    read -r latest <"$locks/$1" || latest=0
    [ "$issued" -ge "$latest" ] || fail late
    fence
    echo "$issued" >"$locks/$1"
}}

# unit_using VOLUME_FOLDER
unit_using() {{ grep -slxF "ReadWritePaths=$1/data" $units/$prefix*.service || :; }}

# write FILE TEXT
write() {{ printf %s "$2" | cat >"$1"; }}

# receive FILE: store the upload. An interrupted one ends like a complete one.
receive() {{
    cat >"$1"
    [ "$(sha256sum <"$1")" = "$checksum  -" ] || fail incomplete
}}

# need_space FOLDER BYTES: never fill a disk on which members may be running.
need_space() {{
    free=$(($(stat -f -c '%a * %S' "$1")))
    [ "$free" -ge "$2" ] || fail no_space "$1" "$free" "$2"
}}

create_user() {{
    [ -d $locks ] || mkdir -p -m 700 $locks
    id -u $user >/dev/null 2>&1 || (
        flock 7
        id -u $user >/dev/null 2>&1 ||
            useradd -r -U -M -d /nonexistent -s /usr/sbin/nologin $user
    ) 7>>$locks/user
}}

# need_visible FOLDER: a member's sandbox does not hide it, wherever links lead.
need_visible() {{
    real=$(readlink -m "$1")
    case $real/ in {_HIDDEN}) fail folder_hidden "$1" "$real"; esac
}}
# need_reachable FOLDER: the members' user can also enter it, and follow its links.
need_reachable() {{
    need_visible "$1"
    for parent in "$real" "$1"; do
        while [ -n "$parent" ]; do
            case $(stat -L -c %a "$parent" 2>/dev/null) in
            *[0246])
                # Its owner, group or ACL may still let the user in.
                need_root
                chroot --userspec=$user:$user / test -x "$parent" 2>/dev/null ||
                    fail folder_private "$parent"
            esac
            parent=${{parent%/*}}
        done
    done
}}

# explain_unit UNIT PROGRAM: fail with the cause if the machine kept it from running.
# The exit statuses from 200 on are systemd's own.
explain_unit() {{
    status=$(systemctl show -p ExecMainStatus --value "$1")
    [ "$status" -ge 200 ] || return 0
    need_reachable $volumes
    need_reachable $releases
    [ "$status" != 203 ] || fail not_executable "$2"
}}

[ -d /run/systemd/system ] || fail no_systemd
read -r boot </proc/sys/kernel/random/boot_id
machine=
[ ! -r /etc/machine-id ] || read -r machine </etc/machine-id || :
[ -z "$identity" ] || [ "$identity" = "$machine" ] || fail engine_changed
# To a user who cannot enter a folder, its contents would seem to be missing.
need_access() {{ [ ! -d "$1" ] || {{ [ -r "$1" ] && [ -x "$1" ]; }} || need_root; }}
for path in $units $instances $volumes $releases; do need_access $path; done
"""
