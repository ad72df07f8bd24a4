"""Shell lines that inspect, stop, configure and start etcd on a member's machine."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from shlex import quote

from clusters.core.external.client_scripts import indent
from clusters.core.external.members import ExternalMember
from clusters.core.external.restore_scripts import (
    REQUIRE_STOPPED,
    subshell,
)
from clusters.core.external.restore_targets import (
    NAME_PLACEHOLDER,
    SET_ASIDE,
    Installer,
)

_STOPPED_POD = f"{SET_ASIDE}/etcd.yaml"
# The kubelet's default fileCheckFrequency.
_KUBELET_SECONDS = 20
_ASK_NAME = '"${MEMBER_NAME:?Set it to the --name of this member.}"'
_ASK_PEERS = '"${PEER_URLS:?Set it to the peer URLs that this member advertises.}"'
_CONFIGURE_POD = rf"""
flags="\1initial-cluster=$cluster\n\1initial-cluster-state=existing"
sed -E -i.before-join -e '/^ *- --(initial-cluster(-state)?=|force-new-cluster)/d' \
  -e "s|^( *- --)initial-advertise-peer-urls=.*|&\n$flags|" \
  {_STOPPED_POD}
"""
# The old value may continue on further lines.
_CONFIGURE_UNIT = r"""
flags="ETCD_INITIAL_CLUSTER=$cluster\nETCD_INITIAL_CLUSTER_STATE=existing"
sed -E -i.before-join --follow-symlinks \
  -e ':more' -e '/^ *ETCD_INITIAL_CLUSTER=(.*\\|"[^"]*)$/{N;b more' -e '}' \
  -e '/^ *ETCD_(INITIAL_CLUSTER(_STATE)?|DISCOVERY\w*|FORCE_NEW_CLUSTER)=/d' \
  -e "s|^ *ETCD_INITIAL_ADVERTISE_PEER_URLS=|$flags\n&|" "$config"
"""
# Each WAL file begins with its cluster ID: the tenth varint from byte 24 on.
READ_CLUSTER_ID = r"""n=0; bits=0; wal_id=0  # the cluster ID in the WAL's header
for byte in $(od -An -v -tu1 -j24 -N40 "$data"/member/wal/*.wal 2>/dev/null); do
  [ "$n" != 9 ] || { wal_id=$((wal_id | (byte & 127) << bits)); bits=$((bits + 7)); }
  n=$((n + (byte < 128)))
done
wal_id=$(printf %x "$wal_id")""".splitlines()
_HOST = re.compile(r"://(?:\[([\w:.]+)\]|(\w[\w.-]*))", re.ASCII)
_PLAIN_URL = re.compile(r"[\w.:/\[\]%-]+", re.ASCII)


@dataclass(frozen=True, slots=True)
class Machine:
    """A member's machine. All other lines need those of `locate` first."""

    label: str
    member: ExternalMember
    installer: Installer
    data_dir: str

    @property
    def _name(self) -> str:
        name = self.member.name
        return quote(name) if name and name.isprintable() else _ASK_NAME

    def locate(self) -> list[str]:
        """Set $data. A name that the cluster reports must not lead out of it."""
        is_path = "/" in self.member.name or self.member.name in {".", ".."}
        parts = (part and quote(part) for part in self.data_dir.split(NAME_PLACEHOLDER))
        return [f"data={(_ASK_NAME if is_path else self._name).join(parts)}"]

    def confirm(self) -> list[str]:
        """Fail on a machine that has none of the member's addresses."""
        urls = " ".join(self.member.peer_urls) or self.member.endpoint
        hosts = " ".join(ipv6 or host for ipv6, host in _HOST.findall(urls))
        return [
            f"member={quote(self.label)}",
            "own=$({ hostname -I; echo 127.0.0.1 127.0.1.1 ::1; } | xargs -n 1)",
            '[ "${THIS_MEMBER:-}" = "$member" ] ||',
            f'  for host in {hosts}; do echo "$host"; getent ahosts "$host"; done |',
            """  cut -d' ' -f1 | grep -Fxq "$own" ||""",
            '  fail "Run this on $member. If this is it, set THIS_MEMBER=$member."',
        ]

    def identify(self) -> list[str]:
        """Set $name and $peers, and make sure of the data directory.

        The machine's own settings count, since a replacement may have a new address.
        """
        installer = self.installer
        if not installer.config:
            peers = ",".join(self.member.peer_urls)
            known = quote(peers) if peers and peers.isprintable() else _ASK_PEERS
            return [
                f"name={_overridable('MEMBER_NAME', self._name)}",
                f"peers={_overridable('PEER_URLS', known)}",
                '[ -d "$data" ] || fail "$data is missing. Create it for etcd."',
            ]
        is_pod, key = installer.is_static_pod, self._key
        return [
            f"config={installer.config}",
            *([f'[ -f "$config" ] || config={_STOPPED_POD}'] if is_pod else []),
            '[ -f "$config" ] || fail "$config is missing. Install etcd first."',
            (
                r"""setting() { sed -n "s/^[ -]*$1=//p" "$config" | tail -n 1 | """
                r"""tr -d "\"'\r"; }"""
            ),
            f"name=$(setting {key('name')}); name=${{name:-$(hostname)}}",
            f"peers=$(setting {key('initial-advertise-peer-urls')})",
            '[ -n "$peers" ] || fail "$config has no peer URL. Check the installer."',
            f"dir=$(setting {key('data-dir')})",
            '[ "$(realpath -m "${dir:-$data}")" = "$(realpath -m "$data")" ] ||',
            '  fail "The data directory is $dir, not $data."',
            (
                f'[ -z "$(setting {key("wal-dir")})" ] || fail "These commands do not '
                f'support --wal-dir."'
            ),
            f'[ -d "$data" ] || install -d -m 700 -o {installer.user} "$data"',
        ]

    def _key(self, flag: str) -> str:
        variable = f"ETCD_{flag.upper().replace('-', '_')}"
        return flag if self.installer.is_static_pod else variable

    def stop(self) -> list[str]:
        """Stop etcd if the installer is known; fail unless it has stopped."""
        installer = self.installer
        if not installer.stop:
            return [*REQUIRE_STOPPED]
        lines = [*installer.stop]
        if installer.is_static_pod:
            # A crashing Pod holds no lock, but the kubelet may still start it again.
            pause = f"pause=0; [ ! -f {installer.config} ] || pause={_KUBELET_SECONDS}"
            lines = [pause, *lines, 'sleep "$pause"']
        return [
            *lines,
            'db="$data/member/snap/db"',
            '[ ! -f "$db" ] || flock -w 120 "$db" true || fail "etcd still runs."',
        ]

    def start(self, *, enable: bool = True) -> list[str]:
        installer = self.installer
        if installer.is_static_pod:
            return [f"[ ! -f {_STOPPED_POD} ] || {line}" for line in installer.start]
        if not installer.unit:
            return ['echo "Start etcd on this machine now, unless it runs."']
        reset = f"systemctl reset-failed {installer.unit} 2>/dev/null || true"
        return [reset, *(installer.enable if enable else ()), *installer.start]

    def configure(self) -> list[str]:
        """Make the stopped member join $cluster, and keep a copy of its settings."""
        script = _CONFIGURE_POD if self.installer.is_static_pod else _CONFIGURE_UNIT
        return script.strip().splitlines()


def _overridable(variable: str, word: str) -> str:
    return word if word in {_ASK_NAME, _ASK_PEERS} else f"${{{variable}:-{word}}}"


def look_script(machine: Machine) -> str:
    """Show the service, its log and its data, each even if another is missing."""
    lines = []
    if unit := machine.installer.unit:
        lines = [
            f"systemctl status --no-pager --lines=0 {unit}",
            f"journalctl --no-pager --lines=40 --unit={unit}",
        ]
    elif machine.installer.is_static_pod:
        lines = [
            "crictl ps --all --name='^etcd$'",
            "tail -n 40 /var/log/pods/kube-system_etcd-*/etcd/*.log",
        ]
    lines += ['df -h "$data"', 'ls -l "$data/member/snap" "$data/member/wal"']
    return subshell(*machine.locate(), *(f"{line} || true" for line in lines))


def if_other_cluster(cluster_id: str, command: str) -> list[str]:
    """Run the command if $data is known to belong to another cluster, $wal_id."""
    if not cluster_id:
        return []
    case = f'case "$wal_id" in 0 | {quote(cluster_id)}) ;; *)'
    return [*READ_CLUSTER_ID, case, f"  {command}", "esac"]


def start_survivor_script(
    machine: Machine, cluster_id: str, guard: Sequence[str]
) -> str:
    skip = 'echo "$data belongs to another cluster, $wal_id: keep etcd off."; exit 0'
    return subshell(
        *_require_data(machine),
        *guard,
        *if_other_cluster(cluster_id, skip),
        *machine.start(),
    )


def start_added_script(
    machine: Machine, cluster_id: str, members: Sequence[ExternalMember]
) -> str:
    """Start a member for the first time. etcd knows the others by their peer URLs."""
    cluster = ",".join(
        f"{'$name' if member == machine.member else member.id}={url}"
        for member in members
        for url in member.peer_urls
    )
    if not all(_PLAIN_URL.fullmatch(url) for m in members for url in m.peer_urls):
        return ""
    configure = [
        'echo "--initial-cluster=$cluster"; echo --initial-cluster-state=existing'
    ]
    if machine.installer.config:
        configure = [*machine.stop(), *machine.configure()]
    refuse = 'fail "Stop etcd and move $data/member aside: it is of another cluster."'
    return subshell(
        *machine.locate(),
        *machine.confirm(),
        *machine.identify(),
        *if_other_cluster(cluster_id, refuse),
        f'cluster="{cluster}"',
        *configure,
        *machine.start(),
    )


def keep_off_script(machine: Machine) -> str:
    """Stop etcd and disable its unit. A static Pod stays off without its manifest."""
    unit = machine.installer.unit
    disable = [f"systemctl disable {unit}"] if unit else []
    return subshell(*machine.locate(), *machine.confirm(), *disable, *machine.stop())


def restart_script(machine: Machine) -> str:
    # Stopping RKE2 completely would also kill the node's workloads.
    unit = machine.installer.unit
    stop = [f"systemctl stop {unit}"] if unit else machine.stop()
    return subshell(
        *machine.confirm(), *_require_data(machine), *stop, *machine.start(enable=False)
    )


def _require_data(machine: Machine) -> list[str]:
    """Keep a member without data off: it may start an empty cluster."""
    stop = [*machine.identify(), *machine.stop()] if machine.installer.config else []
    return [
        *machine.locate(),
        'if [ ! -d "$data/member/wal" ]; then',
        *indent(stop),
        '  echo "$data has no WAL. Unless it is elsewhere, keep etcd off."; exit 0',
        "fi",
    ]
