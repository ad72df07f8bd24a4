# kube-apiserver from conda-forge, as a client of etcd. The test that needs it starts it.

kubernetes_version=1.34.3

up_kubernetes() {
  conda_install "$bed/kubernetes/$kubernetes_version" "kubernetes-server=$kubernetes_version" \
    bin/kube-apiserver
}
