# The network and mount namespaces of the test bed and of the tests (tests/isolation).
# `up` and `down` run inside, so every daemon does.

# The only programs that run outside. Each installs packages by name; dockerd is the
# image builder of parts/base.sh, whose builds call apt-get.
installers="apt-get debootstrap dockerd go micromamba npm pip"

outside() { # installer, arguments…
  set_outside "$@"
  "${outside_command[@]}"
}

set_outside() { # installer, arguments… -> outside_command
  has_any "$installers" "${1##*/}" || die "$1 may not run outside the namespace"
  [ -e "/proc/$$/fd/7" ] || die "${1##*/} needs the network: run this outside \`make shell\`"
  outside_command=(nsenter --net="/proc/$$/fd/7" "$@")
}

up_namespace() {
  running namespace && return
  ! has_daemons || die "daemons of the test bed run outside its namespace: run tests/testbed/down first"
  need_packages iproute2
  say "creating the namespace"
  rm -f "$run/namespace.ready"
  # An engine that found the host's containerd would start containers from the host's namespace.
  # shellcheck disable=SC2016 # for the inner shell
  start_daemon namespace unshare --net --mount --propagation slave sh -ec '
    for folder in /run/containerd /run/netns; do mount --mkdir --types tmpfs testbed $folder; done
    ip link set lo up
    touch "$1"
    cd /
    exec sleep infinity' sh "$run/namespace.ready"
  await 10 namespace rm "$run/namespace.ready"
}

down_namespace() { has_daemons || stop_daemon namespace; }

has_daemons() { running engine-old || running engine-new || running postgres || running redis; }

namespace_pid() { cut -d' ' -f1 "$run/namespace.pid"; }

is_in_namespace() { running namespace && [ /proc/$$/ns/net -ef "/proc/$(namespace_pid)/ns/net" ]; }

enter_namespace() { # arguments of this script, which starts again inside
  TESTS_ISOLATED_FROM=$(readlink /proc/$$/ns/net) \
    exec nsenter --target "$(namespace_pid)" --net --mount env --chdir "$PWD" "$0" "$@"
}
