"""Members as systemd units on a machine that the panel reaches over SSH."""

from clusters.drivers.systemd.driver import SystemdDriver

__all__ = ["SystemdDriver"]
