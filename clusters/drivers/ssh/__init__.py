"""The SSH transport that drivers use to run scripts and to forward sockets."""

from clusters.drivers.ssh.connection import SshConnection
from clusters.drivers.ssh.errors import FORWARD_FAILED, CommandCanceled
from clusters.drivers.ssh.values import CommandResult, Fingerprints, Target

__all__ = [
    "FORWARD_FAILED",
    "CommandCanceled",
    "CommandResult",
    "Fingerprints",
    "SshConnection",
    "Target",
]
