"""The panel's listening socket: bound first, and kept open across web restarts."""

import errno
import os
import socket

from etcdpanel.invocation import format_start
from etcdpanel.up.console import LaunchError

EXIT_PORT_TAKEN = 4
LOOPBACK = ("127.0.0.1", "::1", "localhost")
# Connections that can queue while the web process starts or restarts.
BACKLOG = 2048


def listen(bind: str, port: int, *, command: str = "run") -> socket.socket:
    try:
        family = socket.getaddrinfo(bind, port, type=socket.SOCK_STREAM)[0][0]
        return socket.create_server((bind, port), family=family, backlog=BACKLOG)
    except OSError as error:
        raise LaunchError(
            explain_bind_error(bind, port, error, command), code=EXIT_PORT_TAKEN
        ) from error


def explain_bind_error(
    bind: str, port: int, error: OSError, command: str = "run"
) -> str:
    if error.errno == errno.EADDRINUSE:
        return (
            f"Port {port} on {bind} is taken{describe_port_owner(port)}.\n"
            f"Stop it, or choose another port: "
            f"ETCDPANEL_PORT={port + 1} {format_start(command)}"
        )
    if error.errno == errno.EACCES:
        return f"Port {port} needs root. Choose one above 1023 with ETCDPANEL_PORT."
    return f"ETCDPANEL_BIND={bind}: {error.strerror or error}"


def describe_port_owner(port: int) -> str:
    """Describe the process listening on a port, if this user can see it."""
    import psutil  # the parent exits after this, so memory does not matter

    try:
        found = [
            connection.pid
            for connection in psutil.net_connections(kind="tcp")
            if connection.status == psutil.CONN_LISTEN
            and connection.laddr[1:] == (port,)
            and connection.pid
        ]
        if not found:
            return ""
        command = " ".join(psutil.Process(found[0]).cmdline())[:80]
    except psutil.Error:
        return ""
    return f" by pid {found[0]} ({command})"


def local_url(bind: str, port: int) -> str:
    """Return the panel's URL for a browser on this machine."""
    host = {"0.0.0.0": "127.0.0.1", "::": "[::1]"}.get(bind, bind)  # noqa: S104
    return f"http://{f'[{host}]' if ':' in host and '[' not in host else host}:{port}"


def ssh_tunnel_command(bind: str, port: int) -> str:
    """Return an ssh tunnel command for remote users, or "" if none is needed."""
    ssh_connection = os.environ.get("SSH_CONNECTION", "").split()
    if bind in LOOPBACK and not ssh_connection:
        return ""
    # SSH_CONNECTION: client address, client port, server address, server port.
    server = ssh_connection[-2] if ssh_connection[1:] else socket.gethostname()
    user = os.environ.get("USER", "you")
    target = local_url(bind, port).removeprefix("http://")
    return f"ssh -L {port}:{target} {user}@{server}"
