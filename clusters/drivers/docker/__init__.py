"""Docker driver: runs members as containers, identified by name and label."""

from clusters.drivers.docker.driver import DockerDriver

__all__ = ["DockerDriver"]
