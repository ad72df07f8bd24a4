# Debian's Prometheus and promtool, only as programs: each test starts its own server.
# The package is unpacked, because installing it would enable a service.

up_prometheus() {
  local home=$bed/bin/prometheus box
  [ -f "$home/.built" ] && return
  say "unpacking Prometheus (Debian)"
  box=$(mktemp -d)
  chmod 755 "$box" # apt-get downloads as another user
  (cd "$box" && outside apt-get download prometheus >"$bed/log/prometheus.log" 2>&1) ||
    die "apt-get download prometheus failed: $(tail -n 3 "$bed/log/prometheus.log")"
  dpkg-deb -x "$box"/*.deb "$box/root"
  mkdir -p "$home"
  mv "$box"/root/usr/bin/{prometheus,promtool} "$home/"
  rm -rf "$box"
  touch "$home/.built"
}
