"""Shell scripts that restore the data that the user keeps after a lost quorum."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from shlex import quote

from clusters.core.external import data_scripts
from clusters.core.external.client_scripts import indent
from clusters.core.external.machine_scripts import Machine
from clusters.core.repair.fingerprints import FOLDER, SUFFIX
from clusters.core.repair.restore_scripts import (
    REQUIRE_STOPPED,
    restore_lines,
    subshell,
)

# At equal revisions, each member would choose its own file, and no quorum would form.
_REQUIRE_FILE = (
    '[ -n "${RESTORE_FILE:-}" ] || fail "Copy one file to all chosen members, even if '
    'their data is equal, and export its path as RESTORE_FILE."'
)
_CHOOSE_FILE = (
    'file="${RESTORE_FILE:-}"',
    f"for each in {FOLDER}/*{SUFFIX}; do",
    '  [ -n "$file" ] || ! has_role "$each" keep || file="$each"',
    "done",
    '[ -f "$file" ] || fail "Export the FINGERPRINTS that the comparison printed, and',
    f'copy the file that it keeps into $PWD/{FOLDER}, or set RESTORE_FILE to it."',
    '[ -z "${FINGERPRINTS:-}" ] || has_role "$file" keep ||',
    '  fail "FINGERPRINTS does not keep $file. Compare it with the other files."',
    'sum=$(fingerprint "$file")',
)
_UNPACK_FILE = (
    'database="$file"',
    'if tar -tf "$file" member/snap/db >/dev/null 2>&1; then',
    f"  database={FOLDER}/restoring.db; umask 077; mkdir -p {FOLDER}",
    '  tar -xOf "$file" member/snap/db >"$database"',
    "fi",
    'status=$(etcdutl snapshot status "$database" -w fields)',
    'revision=$(echo "$status" | number Revision)',
    # Only a snapshot ends with a checksum.
    'is_copy=true; [ $(($(wc -c <"$database") % 512)) != 32 ] || is_copy=false',
    # A cluster without writes reports revision 1, and its database 0.
    '[ "$least" -le 1 ] || [ "$revision" -ge "${MIN_REVISION:-$least}" ] ||',
    '  fail "A member or backup had revision $least. Compare that data too, or export',
    'MIN_REVISION=$revision to restore this file anyway."',
)
# A machine that returns is compared with this file, so no later save may replace it.
_KEEP_FILE = (
    f'kept="{FOLDER}/restored-$sum{SUFFIX}"',
    f"[ -d {FOLDER} ] || mkdir -m 700 {FOLDER}",
    '[ -e "$kept" ] || ln -L "$file" "$kept" 2>/dev/null ||',
    '  { install -m 600 "$file" "$kept.part"; mv "$kept.part" "$kept"; }',
)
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


def is_restored_lines(old_id: str) -> list[str]:
    """Define is_restored, the test that the cluster was restored from the kept file.

    A member's ID is the SHA-1 of its peer URLs and the token, which names that file.
    """
    return [
        "is_restored() {",
        "  rows=$(etcdctl member list -w simple) || return 1",
        """  listed=$(echo "$rows" | awk -F', ' '{ print $(NF-2) }' | tr -d ,)""",
        "  for entry in ${FINGERPRINTS:-}; do",
        '    case "$entry" in *:keep:*) ;; *) continue ;; esac',
        f'    for was in "$wal_id" {quote(old_id or "0")}; do for peer in $listed; do',
        '      key=$(printf %s "${peer}restore-${entry##*:}-$was" | sha1sum |',
        "        cut -c1-16 | sed 's/^0*//')",
        '      ! echo "$rows" | grep -q "^0*$key," || return 0',
        "    done; done",
        "  done; false",
        "}",
    ]


@dataclass(frozen=True, kw_only=True, slots=True)
class SurvivorRestore:
    """The restore of the kept file, which gives up the cluster `old_id`, if known.

    Without an `initial_cluster`, the member is the only one, and may have a new
    address. Each of the `others` must have been compared, or be named in LOST. The
    lines `guard` set $least, and define refuse_quorum.
    """

    old_id: str
    initial_cluster: str
    others: Sequence[str]
    guard: Sequence[str]
    bump: int

    def script(self, machine: Machine) -> str:
        """The token depends on the file, so members with different data cannot join."""
        is_kept = 'has_role "$file" keep'
        refusal = "Export the FINGERPRINTS of a comparison that includes $file."
        restore = "\n".join(restore_lines('"$database"', restore_command(self.bump)))
        was = quote(self.old_id) if self.old_id else "$wal_id"
        return subshell(
            *data_scripts.opening_lines(machine),
            *machine.confirm(),
            *machine.require_replaceable(),
            *machine.require_startable(),
            *machine.identify(),
            *data_scripts.consent_lines((), is_kept, refusal),
            *self._choose_members(machine),
            *_CHOOSE_FILE,
            f'was={was}; token="restore-$sum-$was"',
            f'run=$(echo "$sum $cluster" {quote(self.old_id)} | sha256sum | cut -c1-8)',
            'new="$data/restore-$run"; old="$data/before-restore-$run"',
            'if [ ! -e "$old" ]; then',
            *indent([*REQUIRE_STOPPED, *self._require_others(), "require_consent"]),
            *self.guard,
            *indent([*_UNPACK_FILE, *machine.create_folder()]),
            '  [ -d "$data/member" ] ||',
            '    { mkdir "$data/member"; chown --reference="$data" "$data/member"; }',
            '  if [ ! -e "$new" ]; then',
            *indent(indent(restore.splitlines())),
            "  fi",
            "  refuse_quorum",
            *indent(_KEEP_FILE),
            '  mv -T "$data/member" "$old"',
            '  echo "Restored $file. The old data is in $old."',
            "else",
            '  echo "An earlier run restored this file. To do it again, rename $old."',
            "fi",
            '[ -e "$data/member" ] && [ ! -e "$new" ] || mv -T "$new" "$data/member"',
            *machine.start(),
        )

    def _choose_members(self, machine: Machine) -> list[str]:
        if not self.initial_cluster:
            return [ONLY_MEMBER]
        return [
            f"name={quote(machine.label)}; cluster={quote(self.initial_cluster)}",
            'case "$cluster," in *"$name=${peers%%,*},"*) ;; *)',
            '  fail "For a new address, choose one member only and add the others."',
            "esac",
            _REQUIRE_FILE,
        ]

    def _require_others(self) -> list[str]:
        if not (others := list(map(data_scripts.as_file_name, self.others))):
            return []
        return [
            'unseen=; named=" ${FINGERPRINTS:-} $(echo "${LOST:-}" | tr , " ") "',
            f"for voter in {' '.join(others)}; do",
            (
                '  case "$named" in *" $voter"[:\\ ]*) ;; *) unseen="$unseen '
                '$voter" ;; esac'
            ),
            "done",
            '[ -z "$unseen" ] || fail "Not compared:$unseen. They may still serve, or',
            "have newer data. Save and compare them. Only if their data is gone, and",
            """they will stay off, export LOST='${unseen# }${LOST:+ $LOST}'.\"""",
        ]


def alarms_script(connect: Sequence[str], names: Mapping[str, str]) -> str:
    """Disarm restored alarms. `names` has the old members by hexadecimal ID."""
    legend = ", ".join(f"{name} was {int(key, 16)}" for key, name in names.items())
    return subshell(
        *connect,
        "alarms=$(etcdctl alarm list -w simple)",
        '[ -n "$alarms" ] || { echo "There are no alarms."; exit 0; }',
        f"printf '%s\\n' \"$alarms\" {quote(legend)}",
        'case "$alarms" in *CORRUPT*) [ "${DISARM:-}" = yes ] ||',
        '  fail "If you restored the data of an undamaged member, set DISARM=yes."',
        "esac",
        "etcdctl alarm disarm >/dev/null",
        'echo "The alarms are disarmed."',
    )
