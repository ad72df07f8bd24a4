"""Commands and stop timeouts of the three panel processes."""

import socket

from etcdpanel.home import Home
from etcdpanel.up import broker
from etcdpanel.up.child import ProcessSpec, python_command
from etcdpanel.up.gate import StartupGate

UVICORN_ARGUMENTS = (
    "etcdpanel.asgi:application",
    # Open streams would otherwise block shutdown for as long as browsers keep them.
    *("--timeout-graceful-shutdown", "2"),
    # etcdpanel/asgi.py decides which proxies are trusted.
    "--no-proxy-headers",
    *("--no-access-log", "--no-server-header", "--lifespan", "off"),
    # WebSockets are unused, and loading them costs megabytes.
    *("--ws", "none"),
)


def broker_spec(home: Home) -> ProcessSpec:
    return ProcessSpec("broker", broker.configure(home), home.logs / "broker.log", 5)


def web_spec(home: Home, listener: socket.socket, gate: StartupGate) -> ProcessSpec:
    """Serve on the parent's socket, so that browsers just wait during a restart."""
    command = python_command(
        "-m", "uvicorn", *UVICORN_ARGUMENTS, "--fd", str(listener.fileno())
    )
    log = home.logs / "web.log"
    fds = (listener.fileno(), gate.readable)
    return ProcessSpec("web", command, log, 5, fds, gate.variables())


def worker_spec(home: Home) -> ProcessSpec:
    command = python_command("-m", "etcdpanel.worker")
    # Longer than the worker's soft shutdown timeout.
    return ProcessSpec("worker", command, home.logs / "worker.log", 25)
