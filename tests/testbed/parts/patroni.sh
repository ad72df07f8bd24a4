# Patroni through pip, as a client of etcd. The test that needs it starts it.
#
# It is a folder of packages for Debian's Python, not a virtual environment: PostgreSQL
# refuses to run as root, so the test copies the folder to where `postgres` can read it.

patroni_version=4.1.5

up_patroni() {
  need_packages postgresql-15 python3-venv
  local home=$bed/patroni/$patroni_version
  [ -d "$home/patroni" ] && return
  say "pip install patroni $patroni_version"
  /usr/bin/python3 -m venv "$TMPDIR/pip"
  "$TMPDIR/pip/bin/pip" install --quiet --disable-pip-version-check --target "$home" \
    "patroni[etcd3,psycopg2-binary]==$patroni_version"
}
