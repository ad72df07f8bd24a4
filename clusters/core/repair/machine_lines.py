"""Shell lines that inspect, stop, configure and start etcd on a member's machine."""

import re
from collections.abc import Sequence
from dataclasses import dataclass
from shlex import quote

from clusters.core.external.members import ExternalMember
from clusters.core.repair.restore_scripts import REQUIRE_STOPPED
from clusters.core.repair.restore_targets import (
    NAME_PLACEHOLDER,
    STOPPED_POD,
    Installer,
)

# The kubelet's default fileCheckFrequency.
_KUBELET_SECONDS = 20
_ASK_NAME = '"${MEMBER_NAME:?Set it to the --name of this member.}"'
_ASK_PEERS = '"${PEER_URLS:?Set it to the peer URLs that this member advertises.}"'
_USE_OTHER = "Use the steps of etcdpanel diagnose --installer=other."
_CONFIGURE_POD = rf"""
flags="\1initial-cluster=$cluster\n\1initial-cluster-state=existing"
sed -E -i.before-join -e '/^ *- --(initial-cluster(-state)?=|force-new-cluster)/d' \
  -e "s|^( *- --)initial-advertise-peer-urls=.*|&\n$flags|" \
  {STOPPED_POD}
"""
# The old value may continue on further lines.
_CONFIGURE_VARIABLES = r"""
flags="ETCD_INITIAL_CLUSTER=$cluster\nETCD_INITIAL_CLUSTER_STATE=existing"
sed -E -i.before-join --follow-symlinks \
  -e ':more' -e '/^ *ETCD_INITIAL_CLUSTER=(.*\\|"[^"]*)$/{N;b more' -e '}' \
  -e '/^ *ETCD_(INITIAL_CLUSTER(_STATE)?|DISCOVERY\w*|FORCE_NEW_CLUSTER)=/d' \
  -e "s|^ *ETCD_INITIAL_ADVERTISE_PEER_URLS=|$flags\n&|" "$config"
"""
_CONFIGURE_FLAGS = r"""
flags="--initial-cluster=$cluster --initial-cluster-state=existing"
sed -E -i.before-join --follow-symlinks \
  -e 's/--(initial-cluster(-state)?|discovery[a-z-]*)[= ] *[^ \\]+ ?//g' \
  -e 's/--force-new-cluster(=\w+)? ?//' \
  -e "s|--initial-advertise-peer-urls|$flags &|" "$config"
"""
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
# Each WAL file begins with the IDs: the eighth and tenth varint from byte 24 on.
READ_IDS = r"""n=0; bits=0; own_id=0; wal_id=0  # the member and cluster IDs
for byte in $(od -An -v -tu1 -j24 -N40 "$wal"/*.wal 2>/dev/null); do
  [ "$n" != 7 ] || own_id=$((own_id | (byte & 127) << bits))
  [ "$n" != 9 ] || wal_id=$((wal_id | (byte & 127) << bits))
  n=$((n + (byte < 128))); bits=$((byte < 128 ? 0 : bits + 7))
done
own_id=$(printf %x "$own_id"); wal_id=$(printf %x "$wal_id")""".splitlines()
# etcd locks its database for as long as it runs.
DATA_TESTS = (
    'db="$data/member/snap/db"',
    'has_data() { [ -e "$db" ] || ls "$wal"/*.wal >/dev/null 2>&1; }',
    'runs() { [ -f "$db" ] && ! flock -n "$db" true; }',
)
# Its data would seem to be lost.
_REQUIRE_MOUNTED = (
    "for mount in $(findmnt --fstab -lno TARGET 2>/dev/null); do",
    '  case "$data/" in "$mount"/*) mountpoint -q "$mount" ||',
    '    fail "$mount is in /etc/fstab, but is not mounted. Mount it first." ;; esac',
    "done",
)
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
    def hosts(self) -> list[str]:
        """The names or addresses in its URLs."""
        urls = " ".join(self.member.peer_urls) or self.member.endpoint
        return [ipv6 or host for ipv6, host in _HOST.findall(urls)]

    @property
    def _name(self) -> str:
        name = self.member.name
        return quote(name) if name and name.isprintable() else _ASK_NAME

    def locate(self) -> list[str]:
        """Set $data and $wal. The machine's settings replace the installer's default.

        A name that the cluster reports must not lead out of the data directory.
        """
        installer = self.installer
        is_path = "/" in self.member.name or self.member.name in {".", ".."}
        parts = (part and quote(part) for part in self.data_dir.split(NAME_PLACEHOLDER))
        data = f"data={(_ASK_NAME if is_path else self._name).join(parts)}"
        if not installer.config:
            return [data, 'wal="${WAL_DIR:-$data/member/wal}"']
        is_pod = installer.is_static_pod
        in_unit = _READ_FLAG if installer.has_flags_in_unit else _READ_VARIABLE
        lines = [
            data,
            f"config={installer.config}",
            *([f'[ -f "$config" ] || config={STOPPED_POD}'] if is_pod else []),
            _READ_LINE if is_pod else in_unit,
            f"dir=$({self.read('data-dir')}); wal=$({self.read('wal-dir')})",
        ]
        if is_pod:
            lines += [*_ON_HOST, 'dir=$(on_host "$dir"); wal=$(on_host "$wal")']
        if self.data_dir == installer.data_dir:
            lines.append('data="${dir:-$data}"')
        return [*lines, 'wal="${wal:-$data/member/wal}"']

    def read(self, flag: str) -> str:
        """Return the command that prints a setting."""
        has_flags = self.installer.is_static_pod or self.installer.has_flags_in_unit
        return (
            f"setting {flag if has_flags else 'ETCD_' + flag.upper().replace('-', '_')}"
        )

    def confirm(self) -> list[str]:
        """Fail on a machine that has none of the member's addresses."""
        hosts = " ".join(self.hosts)
        return [
            f"member={quote(self.label)}",
            "own=$({ hostname -I; echo 127.0.0.1 127.0.1.1 ::1; } | xargs -n 1)",
            '[ "${THIS_MEMBER:-}" = "$member" ] ||',
            f'  for host in {hosts}; do echo "$host"; getent ahosts "$host"; done |',
            """  cut -d' ' -f1 | grep -Fxq "$own" ||""",
            '  fail "Run this on $member. If this is it, set THIS_MEMBER=$member."',
        ]

    def require_located(self) -> list[str]:
        """Fail unless $data is known to be etcd's data directory."""
        installer = self.installer
        if not installer.config:
            return [
                '[ -d "$data/member" ] || ! ls -d "$data"/*/member 2>/dev/null ||',
                '  fail "Check --data-dir: see above."',
                *_REQUIRE_MOUNTED,
            ]
        elsewhere = f'[ -n "$({self.read("config-file")})" ]'
        if installer.has_flags_in_unit:  # a drop-in can replace the command
            commands = f"$(systemctl cat {installer.unit} | grep -c ^ExecStart=)"
            elsewhere += f' ||\n  [ "{commands}" -gt 1 ]'
        elif installer.unit:
            elsewhere += (
                f" ||\n  systemctl show -p ExecStart {installer.unit} |"
                " grep -Eq -- '-(config-file|data-dir|initial-cluster)'"
            )
        return [
            '[ -f "$config" ] ||',
            '  fail "$config is missing. Install etcd, or choose another --installer."',
            f"if {elsewhere}; then",
            '  fail "etcd does not take its settings from $config.',
            f'{_USE_OTHER} Give its --data-dir too."',
            "fi",
            '[ "$(realpath -m "${dir:-$data}")" = "$(realpath -m "$data")" ] ||',
            '  fail "The data directory is $dir, not $data. Leave out --data-dir."',
            *_REQUIRE_MOUNTED,
        ]

    def identify(self) -> list[str]:
        """Set $name and $peers.

        The machine's own settings count, since a replacement may have a new address.
        """
        if not self.installer.config:
            peers = ",".join(self.member.peer_urls)
            known = quote(peers) if peers and peers.isprintable() else _ASK_PEERS
            return [
                f"name={_overridable('MEMBER_NAME', self._name)}",
                f"peers={_overridable('PEER_URLS', known)}",
            ]
        return [
            f"name=$({self.read('name')}); name=${{name:-$(hostname)}}",
            f"peers=$({self.read('initial-advertise-peer-urls')})",
        ]

    def require_replaceable(self) -> list[str]:
        """Fail if its data could not be restored or set aside later."""
        move = (
            "Stop etcd, move that folder to $data/member/wal, and remove the setting."
        )
        if not self.installer.config:
            return [
                '[ ! -d "$data/member/snap" ] || [ -d "$data/member/wal" ] ||',
                '  fail "These steps cannot replace data whose WAL is in a --wal-dir.',
                f'{move}\nIf the WAL is lost, create that folder."',
            ]
        return [
            *self.identify(),
            '[ "$wal" = "$data/member/wal" ] ||',
            '  fail "These steps cannot replace data whose WAL is in $wal.',
            f'{move}"',
            '[ -n "$peers" ] ||',
            '  fail "Set the initial advertised peer URLs in $config."',
            *require_plain("$name$peers"),
        ]

    def require_startable(self) -> list[str]:
        """Fail if a start would remove the other members."""
        if not self.installer.config:
            return []
        return [
            "! grep -v '^ *#' \"$config\" |",
            """  grep -Eiq 'force.new.cluster( |$|=.?(t|1))' ||""",
            '  fail "Remove force-new-cluster from $config."',
        ]

    def create_folder(self) -> list[str]:
        """Create $data for etcd's user, whose name is then in $user."""
        if not self.installer.config:
            return ['[ -d "$data" ] || fail "$data is missing. Create it for etcd."']
        unit = self.installer.unit
        user = f"$(systemctl show -p User --value {unit})" if unit else ""
        return [
            f"user={user}; user=${{user:-root}}",
            '[ -d "$data" ] || install -d -m 700 -o "$user" "$data"',
        ]

    def stop(self, *, disable: bool = False) -> list[str]:
        """Stop etcd if the installer is known; fail unless it has stopped.

        A static Pod stays off without its manifest.
        """
        installer = self.installer
        if not installer.stop:
            return [*REQUIRE_STOPPED]
        lines = [*installer.stop]
        if installer.is_static_pod:
            # A crashing Pod holds no lock, but the kubelet may still start it again.
            pause = f"pause=0; [ ! -f {installer.config} ] || pause={_KUBELET_SECONDS}"
            lines = [pause, *lines, f"config={STOPPED_POD}", 'sleep "$pause"']
        elif disable:
            lines.insert(0, f"systemctl disable --quiet {installer.unit}")
        return [
            *lines,
            'db="$data/member/snap/db"',
            '[ ! -f "$db" ] || flock -w 120 "$db" true || fail "etcd still runs."',
        ]

    def start(self) -> list[str]:
        installer = self.installer
        if installer.is_static_pod:
            return [f"[ ! -f {STOPPED_POD} ] || {line}" for line in installer.start]
        if not installer.unit:
            return ['echo "Start etcd on this machine now, unless it runs."']
        reset = f"systemctl reset-failed {installer.unit} 2>/dev/null || true"
        reload = ["systemctl daemon-reload"] * installer.has_flags_in_unit
        return [*reload, reset, *installer.enable, *installer.start]

    def configure(self) -> list[str]:
        """Make the stopped member join $cluster, and keep a copy of its settings."""
        script = _CONFIGURE_VARIABLES
        if self.installer.is_static_pod:
            script = _CONFIGURE_POD
        elif self.installer.has_flags_in_unit:
            script = _CONFIGURE_FLAGS
        return script.strip().splitlines()

    def show_log(self, lines: int) -> list[str]:
        installer = self.installer
        journal = f"journalctl --no-pager --lines={lines} --unit={installer.unit}"
        pod = f"tail -qn {lines} /var/log/pods/kube-system_etcd-*/etcd/*.log"
        return [journal] * bool(installer.unit) + [pod] * installer.runs_pod


def _overridable(variable: str, word: str) -> str:
    return word if word in {_ASK_NAME, _ASK_PEERS} else f"${{{variable}:-{word}}}"


def require_plain(text: str) -> list[str]:
    return [
        f'case "{text}" in *[!]A-Za-z0-9._:/,=@[-]*)',
        f'  fail "A name or URL has special characters. {_USE_OTHER}" ;;',
        "esac",
    ]


def format_cluster(members: Sequence[ExternalMember], own_id: str) -> str:
    """Return --initial-cluster for the member $name, or "" if a URL is not plain.

    etcd knows the others by their peer URLs, so an ID can replace a name.
    """
    if not all(_PLAIN_URL.fullmatch(url) for m in members for url in m.peer_urls):
        return ""
    return ",".join(
        f"{'$name' if member.id == own_id else member.id}={url}"
        for member in members
        for url in member.peer_urls
    )
