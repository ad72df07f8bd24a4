# Debian's Glewlwyd, an OpenID Connect provider, only as a program: the test that needs
# it starts it. The packages are unpacked, because installing them would enable a service.

up_oidc() {
  need_packages libcbor0.8 libconfig9 libhoel1.4 libiddawc1.1 libldap-2.5-0 liboath0 \
    libulfius2.7
  local home=$bed/glewlwyd box package
  [ -f "$home/.built" ] && return
  say "unpacking Glewlwyd (Debian)"
  box=$(mktemp -d)
  chmod 755 "$box" # apt-get downloads as another user
  (cd "$box" && outside apt-get download glewlwyd glewlwyd-common fonts-fork-awesome \
    libjs-bootstrap4 libjs-jquery libjs-popper.js >"$bed/log/oidc.log" 2>&1) ||
    die "apt-get download glewlwyd failed: $(tail -n 3 "$bed/log/oidc.log")"
  rm -rf "$home"
  mkdir -p "$home"
  for package in "$box"/*.deb; do
    dpkg-deb -x "$package" "$home"
  done
  rm -rf "$box"
  # It serves no link that leaves the folder of its pages.
  rm "$home/usr/share/glewlwyd/webapp/config.json"
  cp -rL "$home/usr/share/glewlwyd/webapp" "$home/webapp"
  cp "$home"/etc/glewlwyd/config-*.json/config.json "$home/webapp/"
  touch "$home/.built"
}
