"""Shell lines that copy a member's data, and apply its WAL to the copy."""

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
for alone in "unshare -n" "unshare -rn" ""; do ! $alone true 2>/dev/null || break; done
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
