# kube-apiserver from conda-forge, as a client of etcd. The test that needs it starts it.

kubernetes_version=1.34.3

up_kubernetes() {
  local home=$bed/kubernetes/$kubernetes_version
  [ -x "$home/bin/kube-apiserver" ] && return
  command -v micromamba >/dev/null ||
    die "micromamba is missing: put it on PATH; kube-apiserver comes from conda-forge"
  say "installing kube-apiserver $kubernetes_version"
  rm -rf "$home"
  micromamba create --yes --quiet --prefix "$home" --channel conda-forge --override-channels \
    "kubernetes-server=$kubernetes_version" >"$bed/log/kubernetes.log" 2>&1 ||
    die "see $bed/log/kubernetes.log"
}
