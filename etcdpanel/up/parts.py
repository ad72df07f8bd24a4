"""The four processes of a panel: what runs, and how long it may take to stop."""

import socket

from etcdpanel.home import Home
from etcdpanel.up import broker
from etcdpanel.up.child import ProcessSpec, python_command
from etcdpanel.up.gate import StartupGate


def broker_spec(home: Home) -> ProcessSpec:
    return ProcessSpec("broker", broker.configure(home), home.logs / "broker.log", 5)


def web_spec(home: Home, listener: socket.socket, gate: StartupGate) -> ProcessSpec:
    """The socket is the parent's: while web restarts, browsers wait, no more."""
    command = python_command(
        *("-m", "uvicorn", "etcdpanel.asgi:application"),
        *("--fd", str(listener.fileno())),
        # Open streams would hold it for as long as their browsers look at them.
        *("--timeout-graceful-shutdown", "2"),
        # etcdpanel/asgi.py decides which proxies are believed.
        "--no-proxy-headers",
        *("--no-access-log", "--no-server-header", "--lifespan", "off"),
        # Not used here, and megabytes when loaded.
        *("--ws", "none"),
    )
    log = home.logs / "web.log"
    fds = (listener.fileno(), gate.readable)
    return ProcessSpec("web", command, log, 5, fds, gate.variables())


def worker_spec(home: Home) -> ProcessSpec:
    command = python_command("-m", "etcdpanel.worker")
    # Longer than its soft shutdown.
    return ProcessSpec("worker", command, home.logs / "worker.log", 25)


def beat_spec(home: Home) -> ProcessSpec:
    return ProcessSpec(
        "beat", python_command("-m", "etcdpanel.beat"), home.logs / "beat.log", 3
    )
