# Images on the old engine: Debian with Python, and on it Redis and PostgreSQL for the
# Compose stack, used like the official images of these names.

base_reference=etcdpanel/base:bookworm
base_packages=ca-certificates,python3,python3-venv,python3-pip,python-is-python3
machine_authorities=/etc/ssl/certs/ca-certificates.crt

up_base() {
  need engine-old
  import_base
}

up_stack_images() {
  need base
  need wheels
  build_wheels_image
  build_on_base redis:7 "$here/images/redis"
  build_on_base postgres:15 "$here/images/postgres"
}

import_base() {
  need_packages debootstrap ca-certificates
  local stamp root
  stamp=$(fingerprint "${BASH_SOURCE[0]}" "$machine_authorities")
  [ "$(image_stamp "$base_reference")" = "$stamp" ] && return
  say "building $base_reference"
  root=$(mktemp -d /var/tmp/etcdpanel-testbed-base.XXXXXX)
  # shellcheck disable=SC2046 # no mirror known: debootstrap has a default
  outside debootstrap --variant=minbase --include="$base_packages" bookworm "$root" $(debian_mirror) \
    >"$bed/log/debootstrap.log" 2>&1 ||
    die "debootstrap failed: $(tail -n 5 "$bed/log/debootstrap.log")"
  # What this machine trusts, a build on it must trust too.
  cp "$machine_authorities" "$root$machine_authorities"
  tar --create --directory "$root" --exclude './dev/*' --exclude './var/cache/apt/*' \
    --exclude './var/lib/apt/lists/*' . |
    old_docker import --change "LABEL testbed.stamp=$stamp" \
      --change "ENV PIP_CERT=$machine_authorities" --change 'CMD ["python3"]' \
      - "$base_reference" >/dev/null
  rm -rf "$root"
}

debian_mirror() { # the one this machine uses, or nothing
  apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Codename: bookworm' | sed -n 1p
}

build_on_base() { # reference, folder of its Dockerfile
  local stamp
  stamp=$(fingerprint "$2"/* "$(image_stamp "$base_reference")")
  [ "$(image_stamp "$1")" = "$stamp" ] && return
  say "building $1"
  need image-builder
  builder_docker image inspect "$base_reference" >/dev/null 2>&1 ||
    old_docker save "$base_reference" | builder_docker load --quiet >/dev/null
  DOCKER_BUILDKIT=0 builder_docker build --network host --tag "$1" --label "testbed.stamp=$stamp" \
    --build-arg "BASE_IMAGE=$base_reference" "$2" >"$bed/log/image-${1%%:*}.log" 2>&1 ||
    die "building $1 failed: $(tail -n 5 "$bed/log/image-${1%%:*}.log")"
  builder_docker save "$1" | old_docker load --quiet >/dev/null
}

# An engine outside the namespace, for builds that install packages. It ends with `up`.
builder_url=unix://$run/image-builder/docker.sock

up_image_builder() {
  if ! running image-builder; then
    down_image_builder
    mkdir -p "$run/image-builder"
    echo '{}' >"$run/image-builder/daemon.json"
    set_outside /usr/sbin/dockerd --config-file "$run/image-builder/daemon.json" \
      --host "$builder_url" --pidfile "$run/image-builder/docker.pid" \
      --exec-root "$run/image-builder/exec" --data-root "$bed/image-builder" \
      --bridge none --iptables=false --ip-forward=false
    started_list='' start_daemon image-builder "${engine_offline[@]}" "${outside_command[@]}"
    touch "$TMPDIR/has-image-builder"
  fi
  await 60 image-builder builder_docker version
}

down_image_builder() {
  stop_daemon image-builder
  umount "$run/image-builder/exec/netns/default" 2>/dev/null || true # the host's namespace
  rm -rf "$run/image-builder" "$bed/image-builder"
}

builder_docker() { DOCKER_CONTEXT='' DOCKER_HOST=$builder_url docker "$@"; }
