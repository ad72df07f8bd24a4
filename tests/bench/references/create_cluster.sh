#!/usr/bin/env bash
# create_cluster.sh FOLDER ETCD SHA256 MACHINE…: start one member on each machine, all at once.
# FOLDER has ssh_config and MACHINE.service. Each machine costs one SSH connection.
set -euo pipefail
folder=$1 etcd=$2 sum=$3
shift 3

install_member() { # machine
  local unit script
  unit=$(<"$folder/$1.service")
  script="
    if [ ! -x /opt/reference/etcd ]; then
      mkdir -p /opt/reference
      cat >/opt/reference/new
      echo '$sum /opt/reference/new' | sha256sum --check --quiet
      chmod 755 /opt/reference/new
      sync /opt/reference/new
      mv /opt/reference/new /opt/reference/etcd
    fi
    id reference >/dev/null 2>&1 || useradd --system reference
    install -d -m 700 -o reference /var/lib/reference
    printf '%s\n' ${unit@Q} >/etc/systemd/system/reference.service
    systemctl enable --now --quiet reference.service"
  ssh -F "$folder/ssh_config" "$1" "sudo -n bash -ec ${script@Q}" <"$etcd"
}

pids=()
for machine in "$@"; do
  install_member "$machine" &
  pids+=($!)
done
for pid in "${pids[@]}"; do wait "$pid"; done
