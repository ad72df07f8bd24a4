"""Errors of the SSH transport, each with a code and advice."""

import os
import socket

from clusters.core.errors import BackendError, Unavailable
from clusters.core.text import Text, quote, say
from clusters.drivers.ssh.values import Server, Target, format_target

FORWARD_FAILED = "forward_failed"
_CHECK_MACHINE = say(
    "Check that the machine is running, that its address is correct, and that no "
    "firewall blocks the SSH port."
)


class CommandCanceled(BackendError):  # noqa: N818 (requested, not a mistake)
    """The caller stopped a command before it finished."""

    def __init__(self, server: Server) -> None:
        super().__init__(
            say("The command on {host} was stopped.", host=server.label),
            code="canceled",
        )


def timeout_error(server: Server) -> Unavailable:
    return _connect_error(
        server,
        say("{host} does not answer over SSH.", host=server.label),
        code="host_unreachable",
        advice=_CHECK_MACHINE,
    )


def unreachable_error(server: Server, reason: str) -> Unavailable:
    return _connect_error(
        server,
        say(
            "{host} cannot be reached over SSH: {words}.",
            host=server.label,
            words=quote(reason.rstrip("."), 200),
        ),
        code="host_unreachable",
        advice=_CHECK_MACHINE,
    )


def refused_error(server: Server) -> Unavailable:
    return _connect_error(
        server,
        say(
            "{host} refuses connections on port {port}.",
            host=server.host,
            port=server.port,
        ),
        code="ssh_refused",
        advice=say("Start the SSH server there, or correct the port in the address."),
    )


def translate_os_error(server: Server, error: OSError) -> Unavailable:
    """Return the error for a TCP connection that could not be opened."""
    # asyncio merges the errors of a name's several addresses into one message.
    if isinstance(error, ConnectionRefusedError) or "[Errno 111]" in str(error):
        return refused_error(server)
    if error.errno and not isinstance(error, socket.gaierror):
        return unreachable_error(server, os.strerror(error.errno))
    return unreachable_error(server, error.strerror or str(error))


def not_ssh_error(server: Server) -> Unavailable:
    return _connect_error(
        server,
        say(
            "Port {port} of {host} accepts connections but does not answer with SSH.",
            host=server.host,
            port=server.port,
        ),
        code="not_ssh",
        advice=say(
            "Check the port in the address. If it is correct, the SSH server may be "
            "starting, overloaded, or blocking the panel's address."
        ),
    )


def _connect_error(
    server: Server, text: Text, *, code: str, advice: Text
) -> Unavailable:
    if not server.is_jump_host:
        return Unavailable(text, code=code, advice=advice)
    return Unavailable(
        say("The jump host is unavailable. {reason}", reason=text),
        code="jump_host_unreachable",
        advice=advice,
    )


def key_invalid_error() -> BackendError:
    return BackendError(
        say("The host's SSH key is not a private key, or it has a passphrase."),
        code="ssh_key_invalid",
        advice=say(
            "Give the host a private key without a passphrase, or use the panel's key."
        ),
    )


def login_error(server: Server) -> BackendError:
    authorize = say(
        "Add the public key to ~/.ssh/authorized_keys of {user} on {host}, and check "
        "the user name.",
        user=server.user,
        host=server.host,
    )
    check = say(
        "Then choose Check now on the host's page: the panel itself retries only three "
        "times in 10 minutes."
    )
    fips = say(
        "A machine in FIPS mode rejects Ed25519 keys, such as the panel's: give the "
        "host an ECDSA key as its private key."
    )
    advice = say("{first} {then}", first=authorize, then=check)
    advice = say("{first} {then}", first=advice, then=fips)
    if server.is_jump_host:
        return BackendError(
            say(
                "The jump host {host} rejects the SSH key for the user {user}.",
                host=server.label,
                user=server.user,
            ),
            code="jump_host_login_failed",
            advice=advice,
        )
    return BackendError(
        say(
            "{host} rejects the SSH key for the user {user}.",
            host=server.label,
            user=server.user,
        ),
        code="ssh_login_failed",
        advice=advice,
    )


def host_key_error(server: Server, presented: str) -> BackendError:
    text = say(
        "{host} presents the host key {presented}, but {pinned} is pinned. The panel "
        "did not log in.",
        host=server.label,
        presented=presented,
        pinned=server.pin,
    )
    advice = say(
        "Either the machine was reinstalled or another machine answers at its "
        "address. Compare the fingerprint on its console (ssh-keygen -lf "
        "/etc/ssh/ssh_host_ed25519_key.pub). If it matches, have an admin pin it."
    )
    if server.is_jump_host:
        return BackendError(text, code="jump_host_key_changed", advice=advice)
    return BackendError(text, code="host_key_changed", advice=advice)


def protocol_error(server: Server, reason: str) -> BackendError:
    return BackendError(
        say(
            "The SSH connection to {host} failed: {words}",
            host=server.label,
            words=quote(reason, 200),
        ),
        code="ssh_failed",
        advice=say("Read the SSH server's log there: journalctl -t sshd"),
    )


def not_started_error(server: Server, output: str) -> BackendError:
    return BackendError(
        say(
            "{user} can log in to {host} but cannot run commands: {words}",
            user=server.user,
            host=server.label,
            words=quote(output, 200),
        ),
        code="ssh_failed",
        advice=say(
            "The user needs a login shell and no forced command, and the machine "
            "needs sh and timeout."
        ),
    )


def no_sudo_error(server: Server, output: str) -> BackendError:
    if "must have a tty" in output:
        return BackendError(
            say(
                "sudo on {host} demands a terminal (requiretty), which the panel does "
                "not use.",
                host=server.label,
            ),
            code="no_sudo",
            advice=say(
                "Log in as root, or put this line into /etc/sudoers.d/etcdpanel: "
                "Defaults:{user} !requiretty",
                user=server.user,
            ),
        )
    return BackendError(
        say(
            "{user} cannot use sudo without a password on {host}: {words}",
            user=server.user,
            host=server.label,
            words=quote(output, 200),
        ),
        code="no_sudo",
        advice=say(
            "Log in as root, or install sudo and put this line into "
            "/etc/sudoers.d/etcdpanel: {user} ALL=(ALL) NOPASSWD: ALL",
            user=server.user,
        ),
    )


def connection_lost_error(server: Server, *, uploading: bool = False) -> Unavailable:
    return Unavailable(
        say(
            "The SSH connection to {host} was lost during an upload.", host=server.label
        )
        if uploading
        else say("The SSH connection to {host} was lost.", host=server.label),
        code="connection_lost",
        advice=say("Check the machine and the network, then try again."),
    )


def command_timeout_error(server: Server, seconds: float) -> Unavailable:
    return Unavailable(
        say(
            "A command on {host} did not finish within {seconds} s.",
            host=server.label,
            seconds=f"{seconds:g}",
        ),
        code="command_timeout",
        advice=say("Check the machine's load, disk and network, then try again."),
    )


def forwarding_disabled_error(server: Server) -> BackendError:
    return BackendError(
        say(
            "The SSH server on {host} does not allow forwarding for {user}.",
            host=server.label,
            user=server.user,
        ),
        code="forwarding_disabled",
        advice=say(
            "In its sshd_config, set AllowTcpForwarding and AllowStreamLocalForwarding "
            "to yes and remove DisableForwarding and PermitOpen, then reload sshd. The "
            "key in authorized_keys must not have restrict or no-port-forwarding."
        ),
    )


def local_socket_error(error: OSError) -> BackendError:
    return BackendError(
        say(
            "The panel cannot create a socket for SSH forwarding: {words}",
            words=quote(str(error), 200),
        ),
        code="ssh_failed",
        advice=say("Give the worker a writable temporary folder (TMPDIR)."),
    )


def forward_error(server: Server, target: Target, reason: str) -> Unavailable:
    return Unavailable(
        say(
            "{host} cannot connect to {target}: {words}",
            host=server.label,
            target=format_target(target),
            words=quote(reason, 200),
        ),
        code=FORWARD_FAILED,
        advice=say("Check that the service is running on that machine."),
    )
