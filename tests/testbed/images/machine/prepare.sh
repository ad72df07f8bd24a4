#!/bin/sh
# Runs once, in the image build.
set -eu

useradd --create-home --shell /bin/bash --groups docker admin
useradd --create-home --shell /bin/bash guest
echo 'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/admin
echo 'Defaults !fqdn' >/etc/sudoers.d/no-dns
echo 'HostKey /etc/ssh/ssh_host_ed25519_key' >/etc/ssh/sshd_config.d/host-key.conf

# Each machine generates its own identity at its first boot.
rm -f /etc/ssh/ssh_host_* /var/lib/dbus/machine-id /etc/docker/key.json
: >/etc/machine-id

# The kernel is shared, so nothing may configure it.
systemctl mask systemd-sysctl.service systemd-modules-load.service systemd-binfmt.service \
  systemd-pstore.service systemd-journald-audit.socket proc-sys-fs-binfmt_misc.automount \
  sys-kernel-config.mount sys-kernel-debug.mount sys-kernel-tracing.mount \
  sys-fs-fuse-connections.mount dev-hugepages.mount modprobe@.service
# Unused, and slow to start.
systemctl mask getty.target timers.target console-getty.service systemd-logind.service \
  e2scrub_reap.service
# dockerd starts its own containerd, and stays stopped when a test stops it.
systemctl mask containerd.service docker.socket
mv /docker.service /etc/systemd/system/
systemctl reenable docker.service
