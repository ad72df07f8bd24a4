# Builds Go programs at the versions that a committed go.mod and go.sum pin.

fingerprint() { # files and strings… -> one hash of the contents and the strings
  local item
  for item in "$@"; do
    if [ -f "$item" ]; then cat "$item"; else echo "$item"; fi
  done | sha256sum | cut -d' ' -f1
}

fresh() { [ "$(cat "$1" 2>/dev/null)" = "$2" ]; } # stamp, fingerprint

pinned() { # folder of go.mod, module -> its version, without the v
  awk -v module="$2" '$1 == module { print substr($2, 2) }' "$1/go.mod"
}

# CGO_ENABLED (0 unless set), go_tags, go_ldflags and go_gcflags are the caller's. The last
# is not applied to the standard library, so that all builds share one cached copy of it.
# Compiling is a tenth faster without debug information and with fewer garbage collections.
go_build() { # folder of go.mod, folder of the programs, NAME=PACKAGE…
  local module=$1 out=$2 pair stamp built
  shift 2
  built=$out/.built-${1%%=*}
  stamp=$(fingerprint "$module"/* "$*" \
    "${go_tags:-}" "${go_ldflags:-}" "${CGO_ENABLED:-0}")
  if fresh "$built" "$stamp"; then return; fi
  say "building ${out##*/bin/}:" "${@%%=*}"
  mkdir -p "$out"
  for pair in "$@"; do
    (cd "$module" && CGO_ENABLED=${CGO_ENABLED:-0} GOFLAGS=-mod=readonly GOGC=400 \
      outside go build -buildvcs=false -trimpath -ldflags "-s -w ${go_ldflags:-}" -tags "${go_tags:-}" \
      -gcflags "all=-dwarf=false ${go_gcflags:-}" -gcflags std=-dwarf=false \
      -o "$out/${pair%%=*}" "${pair#*=}") >"$bed/log/go-${pair%%=*}.log" 2>&1 ||
      die "go build ${pair#*=} failed: $(tail -n 5 "$bed/log/go-${pair%%=*}.log")"
  done
  echo "$stamp" >"$built"
}
