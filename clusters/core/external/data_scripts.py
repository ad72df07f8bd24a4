"""Shell scripts that save a member's data, and that check the user's comparison of it.

No script compares data. `etcdpanel diagnose` does, and prints FINGERPRINTS.
"""

import re
from collections.abc import Sequence
from shlex import quote

from clusters.core.external.client_scripts import indent
from clusters.core.external.machine_scripts import (
    DATA_TESTS,
    READ_IDS,
    Machine,
    warn_lines,
)
from clusters.core.repair.copies import FINGERPRINT_LENGTH
from clusters.core.repair.fingerprints import FOLDER, SUFFIX, as_word
from clusters.core.repair.manual_steps import digest
from clusters.core.repair.restore_scripts import subshell

# A member without a quorum still writes its WAL, which tar reports with exit code 1.
ARCHIVE = r"""archive() {
  before=$(stat -Lc '%s %y' "$db" 2>&1) || true
  set --; for each in "$db" "$data"/member/snap/*.snap* "$wal"/*.wal; do
    [ ! -e "$each" ] || set -- "$@" "$each"
  done
  tar -chf - --transform='s|.*/|member/snap/|' \
    --transform='s|.*\.wal$|wal/&|;s|^wal/member/snap|member/wal|' \
    "$@" 2>/dev/null || [ $? = 1 ] ||
    fail "The data cannot be copied. Check the disks."
  [ "$before" = "$(stat -Lc '%s %y' "$db" 2>&1)" ] ||
    fail "The data changed while it was copied. Try again."
}""".splitlines()
# etcd applies the WAL of the copy in $work, where neither peers nor other users reach
# it. $commit first marks every entry as committed, as a new leader would. Some
# installers have a script named etcd that starts the real member.
APPLY_WAL = r"""head -c 4 "$(command -v etcd)" 2>/dev/null | grep -q ELF ||
  fail "Install the member's release of etcd on the PATH, to apply the WAL."
segment=$(ls "$work"/member/wal/*.wal | tail -n 1)
truncate -s "${commit%:*}" "$segment"; echo "${commit#*:}" | base64 -d >>"$segment"
alone=; ! unshare -n true 2>/dev/null || alone="unshare -n"
(cd "$work" && exec $alone env -i PATH="$PATH" HTTP_PROXY=127.0.0.1:1 \
  HTTPS_PROXY=127.0.0.1:1 etcd --data-dir=. --force-new-cluster \
  --quota-backend-bytes=-1 --listen-peer-urls=unix://peer:0 \
  --listen-client-urls=unix://client:0 --advertise-client-urls=unix://client:0 \
) >"$work/log" 2>&1 &
pid=$!; tries=0
trap 'kill "$pid" 2>/dev/null || true' EXIT; trap 'exit 1' HUP INT TERM
until grep -qs 'ready to serve client requests' "$work/log"; do
  tries=$((tries + 1))
  kill -0 "$pid" 2>/dev/null && [ "$tries" -lt 3000 ] ||
    fail "etcd cannot apply the WAL: $(grep -Eim 1 'panic|fatal' "$work/log")"
  sleep 0.1
done
sleep 0.5; kill "$pid"; wait "$pid" 2>/dev/null || true; trap - EXIT
applied="$work/member/snap/db"  # with a checksum, it is a snapshot
sum=$(sha256sum <"$applied" | cut -c1-64 | sed 's/../\\x&/g')
env printf "$sum" >>"$applied"
""".splitlines()
FINGERPRINT = f'fingerprint() {{ sha256sum <"$1" | cut -c1-{FINGERPRINT_LENGTH}; }}'
# has_role FILE ROLE… also sets $compared to the file's revision.
HAS_ROLE = (
    FINGERPRINT,
    "has_role() {",
    '  [ -f "$1" ] && print=$(fingerprint "$1") && shift || return 1',
    "  for entry in ${FINGERPRINTS:-}; do for role; do",
    '    case "$entry" in *:"$role":*:"$print")',
    "      compared=${entry%:*}; compared=${compared##*:}; return 0",
    "    esac",
    "  done; done; false",
    "}",
)
# A member that has restarted empty gets the same IDs, but a new folder.
_IDENTITY = """$wal_id $own_id $(stat -Lc '%i %.9W' "$data/member")"""
_REQUIRE_SAVED = (
    'has_role "$saved.data" keep older stale drop ||',
    '  fail "Save this data, compare it, and export the FINGERPRINTS that the',
    'comparison prints. Run every script in the same directory.$otherwise"',
    f'[ "$(cat "$saved.ids")" = "{_IDENTITY}" ] ||',
    '  fail "This is not the data that was saved. If the member has been restored or',
    'added again, this step is done. Otherwise save and compare it again."',
)
# A write can be in the WAL only. This numbers the last segment's entries that have a
# put, a delete, a transaction or a lease's revocation, as in `etcd/raft_files.py`; an
# election or a restart adds none. Without its high bytes, each varint is one character.
WAL_STAMP = r"""wal_stamp() (
  export LC_ALL=C; for segment in "$wal"/*.wal; do :; done
  { echo "${segment##*/}"
    tr -d '\200-\377' <"$segment" | tr -s '\0\n' '[\001*]' |
      sed 's/\x08\x02\x10/\n/g' |
      sed -En '/^.\x1a.(\x08.)?\x10.\x18.\x22.(\x08.)?[J2*\x22]/='
  } 2>/dev/null | sha256sum
)""".splitlines()
_REQUIRE_UNCHANGED = (
    'has_no_later() { [ "$compared" = 0 ] || [ "${has:-0}" -le "$compared" ]; }',
    "require_unchanged() {",
    '  runs || { has_no_later && [ "$(wal_stamp)" = "$(cat "$saved.stamp")" ]; } ||',
    '    fail "etcd is off here, and may have received writes after it was saved.',
    'Save and compare it again before any other step."',
    "}",
)
_NUMBER = """number() { sed -n "s/^.$1. : //p"; }"""
_READ_REVISION = r"""has=
if runs; then
  for mine in $own_urls; do
    has=${has:-$(ETCDCTL_ENDPOINTS="$mine" etcdctl endpoint status -w fields \
      2>/dev/null | number Revision)}
  done
elif [ -f "$db" ]; then
  tool=$(command -v etcdutl) || { tool=etcdctl; etcdctl version | grep -q ' 3\.[345]'
  } || fail "Install etcdutl first."
  has=$("$tool" snapshot status "$db" -w fields 2>/dev/null | number Revision)
fi""".splitlines()
# The saved snapshot of the cluster that the member is to join
CLUSTER_IS_KEPT = 'has_role "$saved.cluster.data" keep'
# Members that restart empty form a cluster with the same IDs, which soon has as high a
# revision. It lacks this lease, which has no keys. etcd grants none under an alarm.
_MARK_CLUSTER = (
    "etcdctl lease grant 86400 2>/dev/null | cut -d' ' -f2 >\"$saved.lease\""
)
# After the lines that connect to the cluster, and CLUSTER_IS_KEPT
REQUIRE_SAME_CLUSTER = (
    "require_same_cluster() {",
    '  if [ -s "$saved.lease" ]; then',
    """    etcdctl lease timetolive "$(cat "$saved.lease")" | grep -q 'granted with'""",
    '  else [ "$((0x$(field Revision)))" = "$compared" ]; fi ||',
    (
        '    fail "The cluster may have lost data since it was saved. Save and '
        'compare again."'
    ),
    "}",
)
# A write that only the WAL has raises no revision, so the offer also records the WAL.
_IS_GIVEN_UP = (
    "is_given_up() {",
    '  offered=$(cat "$saved.offered" 2>/dev/null) || offered=',
    f'  (umask 077; mkdir -p {FOLDER}); wal_stamp >"$saved.offered"',
    '  [ "${GIVE_UP_REVISION:-}" = "${has:-0}" ] || return 1',
    '  runs || [ -z "$offered" ] || [ "$offered" = "$(cat "$saved.offered")" ] ||',
    '    fail "Its WAL has new writes after revision ${has:-0}. Save and compare it,',
    'or run this again to give them up unseen too."',
    "}",
)
# A file that the user has chosen to keep stays among those that are compared.
_PUBLISH = (
    "publish() {",
    f'  ! has_role "$1" keep || ln -f "$1" "{FOLDER}/kept-$print{SUFFIX}"',
    '  sync "$file"; ln -f "$file" "$1"',
    "}",
)


def as_file_name(member: str) -> str:
    """Return its name in files and variables. Names in other alphabets stay apart."""
    return as_word(member) + ("" if member.isascii() else f"-{digest(member)}")


def describe_not_kept(keep_command: str) -> str:
    """Return the refusal for data that the cluster lacks, to put in double quotes."""
    return (
        "The cluster lacks the data that you chose to keep, so this may be its "
        "only copy."
        "\nTo keep the cluster's data instead, export the comparison's line for that."
        "\nTo keep this member's data, follow the steps of:\n  "
    ) + re.sub(r'[\\"$`]', r"\\\g<0>", keep_command)


def opening_lines(machine: Machine) -> list[str]:
    """Find the data and its IDs. $saved starts the names of the member's files."""
    return [
        *machine.locate(),
        *machine.require_located(),
        *DATA_TESTS,
        *READ_IDS,
        f"saved={FOLDER}/{as_file_name(machine.label)}",
    ]


def require_saved_lines() -> list[str]:
    """Fail unless the user has compared the member's data, as it is now."""
    checks = ["otherwise=", *_REQUIRE_SAVED, "require_unchanged"]
    return [*HAS_ROLE, *WAL_STAMP, *_REQUIRE_UNCHANGED, *checks]


def consent_lines(own_urls: Sequence[str], is_safe: str, refusal: str) -> list[str]:
    """Define require_consent, which fails unless the member's data may be given up.

    That needs the user's choice, or else the test `is_safe`. Once etcd has stopped, the
    data must also be as it was saved.
    """
    return [
        *HAS_ROLE,
        _NUMBER,
        *WAL_STAMP,
        *_REQUIRE_UNCHANGED,
        *_IS_GIVEN_UP,
        f"own_urls={quote(' '.join(own_urls))}",
        "require_consent() {",
        "  has_data || return 0",
        *indent(_READ_REVISION),
        "  ! is_given_up || return 0",
        '  otherwise="\nTo give it up unseen, export GIVE_UP_REVISION=${has:-0}."',
        *_REQUIRE_SAVED,
        "  require_unchanged",
        f'  has_role "$saved.data" drop || {{ {is_safe}; }} ||',
        f'    fail "{refusal}"',
        "}",
    ]


# For a stop before a restore, with `consent_lines`: later writes would not be restored.
REQUIRE_CURRENT = (
    "require_current() {",
    '  has_role "$saved.data" keep older stale drop || return 0',
    *indent(_READ_REVISION),
    '  [ "${GIVE_UP_REVISION:-}" != "${has:-0}" ] || return 0',
    "  require_unchanged; has_no_later ||",
    '    fail "It has writes after revision $compared. Restore nothing yet: stop the',
    'clients that write, and save and compare every member again."',
    "}",
)


def save_script(
    machine: Machine, client: Sequence[str], connect: Sequence[str], *, answers: bool
) -> str:
    """Save under a new name, so that no earlier file is lost.

    A member that serves gives a snapshot. Any other is copied with its WAL, which can
    have acknowledged writes that its database lacks. With `connect`, also save the
    cluster. If the member `answers`, it must have data.
    """
    missing = (
        'fail "The member answered, but $data has no data. Check --data-dir."'
        if answers
        else 'echo "$data has no etcd data, so there is nothing to compare."; exit 0'
    )
    keep = f'publish "$saved{{0}}{SUFFIX}"'
    show = f'echo "Saved $PWD/$saved{{0}}{SUFFIX}"'
    cluster = [
        *connect,
        'file=$(mktemp "$saved.cluster.XXXXXX")',
        'etcdctl snapshot save "$file" >/dev/null 2>"$saved.log" ||',
        '  fail "$(tail -n 1 "$saved.log")"',
        keep.format(".cluster"),
        _MARK_CLUSTER,
        show.format(".cluster"),
    ]
    return subshell(
        *opening_lines(machine),
        *warn_lines(machine),
        f"has_data || {{ {missing}; }}",
        f"umask 077; mkdir -p {FOLDER}",
        f'need=$(({1 + bool(connect)} * $(du -skH "$data/member" | cut -f1)))',
        '[ "$(df -k --output=avail . | tail -n 1)" -gt "$need" ] ||',
        '  fail "Work in a directory with $need KiB of free space."',
        'file=$(mktemp "$saved.XXXXXX")',
        "snapshot() (",
        *indent(client),
        "  for url in $urls; do",
        '    export ETCDCTL_ENDPOINTS="$url"',
        "    etcdctl get health --keys-only -w fields |",
        """      grep -q "^.MemberID. : $(printf %u "0x$own_id")$" || continue""",
        '    timeout 900 etcdctl snapshot save "$file"; exit',
        "  done; false",
        ")",
        *ARCHIVE,
        *HAS_ROLE,
        *_PUBLISH,
        *WAL_STAMP,
        "stamp=$(wal_stamp)",
        'runs && snapshot >"$saved.log" 2>&1 || archive >"$file"',
        keep.format(""),
        f'echo "{_IDENTITY}" >"$saved.ids"; echo "$stamp" >"$saved.stamp"',
        show.format(""),
        *(cluster if connect else ()),
    )


def apply_wal_script(machine: Machine) -> str:
    """Replace the saved archive by a snapshot that has the writes of its WAL."""
    return subshell(
        f"saved={FOLDER}/{as_file_name(machine.label)}",
        FINGERPRINT,
        f'print=none; [ ! -f "$saved{SUFFIX}" ] || print=$(fingerprint '
        f'"$saved{SUFFIX}")',
        "commit=",
        "for entry in ${COMMIT_WAL:-}; do",
        '  case "$entry" in "$print":*) commit=${entry#*:} ;; esac',
        "done",
        '[ -n "$commit" ] || { echo "COMMIT_WAL does not name this data."; exit 0; }',
        'work=$(mktemp -d "$PWD/$saved.applied.XXXXXX")',
        f'tar -xf "$saved{SUFFIX}" -C "$work"',
        *APPLY_WAL,
        f'sync "$applied"; ln -f "$applied" "$saved{SUFFIX}"',
        f'echo "Saved $PWD/$saved{SUFFIX} with the writes of its WAL. Compare again."',
    )
