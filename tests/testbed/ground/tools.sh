# Checks the tools that parts need but do not install, before a build of minutes begins.

parts_built_with_go=(etcd images coredns engine-new machine-store machines)
parts_from_conda=(s3 compose kubernetes)

check_tools() { # parts…
  [ "$(id -u)" = 0 ] || die "run this as root: Docker engines and network namespaces need it"
  # shellcheck disable=SC1091 # a file of the system
  [ "$(source /etc/os-release 2>/dev/null && echo "$ID $VERSION_ID")" = "debian 12" ] ||
    die "the test bed needs Debian 12, whose packages it installs by name and version"
  if has_any "$*" "${parts_built_with_go[@]}"; then check_go; fi
  if has_any "$*" "${parts_from_conda[@]}"; then check_micromamba; fi
}

has_any() { # words, candidates…
  local word
  for word in "${@:2}"; do
    [[ " $1 " != *" $word "* ]] || return 0
  done
  return 1
}

check_go() {
  local needed found
  needed=$(find "$here" -name go.mod -exec awk '$1 == "go" { print $2 }' {} + | sort -V | tail -n 1)
  found=$(GOTOOLCHAIN=local go version 2>/dev/null | awk '{ print substr($3, 3) }') || true
  check_version go "$found" "$needed" "etcd, CoreDNS and the newest Docker Engine are built with it"
}

check_micromamba() {
  local found
  found=$(micromamba --version 2>/dev/null) || true
  check_version micromamba "$found" 2.0 "SeaweedFS, Docker Compose and kube-apiserver come from conda-forge"
}

check_version() { # program, its version or nothing, the oldest that works, why it is needed
  printf '%s\n' "$3" "${2:-0}" | sort --version-sort --check=quiet ||
    die "put $1 $3 or newer on PATH (found: ${2:-none}): $4"
  say "found $1 $2"
}
