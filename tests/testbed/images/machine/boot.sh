#!/bin/sh
# Process 1 of a machine until systemd replaces it. tests/machines mounts /etc/machine.
set -eu

if [ ! -e /etc/ssh/ssh_host_ed25519_key ]; then
  for user in root admin guest; do
    home=$(getent passwd "$user" | cut -d: -f6)
    install -d -m 700 -o "$user" "$home/.ssh"
    install -m 600 -o "$user" /etc/machine/authorized_keys "$home/.ssh/"
  done
  [ ! -e /etc/machine/daemon.json ] || install -D -m 644 /etc/machine/daemon.json /etc/docker/daemon.json
  ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
fi

if [ -e /etc/docker/daemon.json ] && [ ! -e /sys/fs/cgroup/cgroup.controllers ]; then
  # The engine needs the controllers, which this kernel has on cgroup v1.
  awk '$2 ~ "^/sys/fs/cgroup" { print $2 }' /proc/mounts | while read -r point; do
    mount -o remount,bind,rw "$point"
  done
else
  umount -R /sys/fs/cgroup
  mount -t cgroup2 none /sys/fs/cgroup
fi
# Only the settings of the machine's own network namespace become writable.
mount --bind /proc/sys/net /proc/sys/net
mount -o remount,bind,rw /proc/sys/net
mount --make-rshared /

# The network interface is added from outside, once this process exists.
until ip route | grep -q '^default'; do sleep 0.05; done
exec /sbin/init
