"""etcd binaries on the panel's machine, for process and systemd hosts."""
