# Patroni through pip, as a client of etcd. The test that needs it starts it.
#
# It is a folder of packages for Debian's Python, not a virtual environment: PostgreSQL
# refuses to run as root, so the test copies the folder to where `postgres` can read it.

up_patroni() {
  need_packages postgresql-15 python3-venv
  local pins=$here/patroni/requirements.txt home
  home=$bed/patroni/$(sed -n 's/^patroni==//p' "$pins")
  if fresh "$home/.built" "$(fingerprint "$pins")"; then return; fi
  say "pip install patroni ${home##*/}"
  rm -rf "$home"
  /usr/bin/python3 -m venv "$TMPDIR/pip"
  outside "$TMPDIR/pip/bin/pip" install --quiet --disable-pip-version-check --target "$home" \
    --no-deps --requirement "$pins"
  fingerprint "$pins" >"$home/.built"
}
