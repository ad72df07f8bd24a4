# For tests/production: an nginx image, a machine image with nginx, PostgreSQL and Redis,
# and the wheels of requirements.txt, which that machine cannot download.

up_production() {
  need machine-image
  need uv
  need stack-images
  build_on_base nginx:stable "$here/images/nginx"
  base_reference=$machine_reference build_on_base etcdpanel-server:1 "$here/images/server"
  build_wheels
}

build_wheels() {
  local folder=$bed/wheels stamp
  stamp=$(fingerprint "$repo/requirements.txt")
  if fresh "$folder/.built" "$stamp"; then return; fi
  say "pip wheel -r requirements.txt"
  rm -rf "$folder"
  # Debian's Python, as on the machine.
  /usr/bin/python3 -m venv "$TMPDIR/pip"
  "$TMPDIR/pip/bin/pip" wheel --disable-pip-version-check --no-deps --wheel-dir "$folder" \
    --use-pep517 --require-hashes --requirement "$repo/requirements.txt" >"$bed/log/wheels.log" 2>&1 ||
    die "pip wheel failed: $(tail -n 5 "$bed/log/wheels.log")"
  echo "$stamp" >"$folder/.built"
}
