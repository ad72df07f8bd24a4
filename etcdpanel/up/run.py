"""`run`: prepares the home, starts all panel processes and supervises them."""

import json
import os
from contextlib import suppress
from dataclasses import asdict, dataclass
from typing import Any

from etcdpanel import env
from etcdpanel import home as panel_home
from etcdpanel.broker_support import unsupported_broker_warning
from etcdpanel.home import Home
from etcdpanel.installation import IS_CONTAINER
from etcdpanel.invocation import format_invocation, write_script
from etcdpanel.up import broker, listener, process_specs
from etcdpanel.up.child import last_lines
from etcdpanel.up.console import LaunchError, print_error, say
from etcdpanel.up.gate import StartupGate
from etcdpanel.up.listener import LOOPBACK
from etcdpanel.up.lock import HomeLock
from etcdpanel.up.prepare_runner import PrepareRunner, stop_leftovers
from etcdpanel.up.readiness import ReadinessCheck, is_web_healthy
from etcdpanel.up.supervisor import Supervisor
from etcdpanel.up.wakeup import WakeupPipe

EXIT_NOT_READY = 5
PREPARE_SECONDS = 300.0
BROKER_SECONDS = 10.0
READY_SECONDS = 60.0
# If web crashes this often before its first response, retrying will not help.
MAX_STARTUP_CRASHES = 3


@dataclass(frozen=True)
class StartupInfo:
    """The address and login details of a panel that has started."""

    address: str
    tunnel: str
    user: str
    password: str


class Launcher:
    """The startup and shutdown sequence of one panel run."""

    def __init__(self) -> None:
        self.home = panel_home.from_environment()
        self.bind = env.text("ETCDPANEL_BIND", default="127.0.0.1")
        self.port = env.integer("ETCDPANEL_PORT", default=8000, least=1, maximum=65535)
        self.address = listener.local_url(self.bind, self.port)
        self.lock = HomeLock(self.home, self.address)
        stop_leftovers(self.home)
        self.listener = listener.listen(self.bind, self.port)
        self.gate = StartupGate()
        self.wake = WakeupPipe()
        self.supervisor = Supervisor(self.home, self.wake)

    def start(self) -> StartupInfo:
        with suppress(OSError):  # a full disk must not keep the panel from starting
            write_script(self.home)
        if not (broker_url := env.secret("ETCDPANEL_REDIS_URL")):
            self.start_broker()
        elif warning := unsupported_broker_warning(broker_url):
            print_error(warning)
        self.supervisor.start(
            process_specs.web_spec(self.home, self.listener, self.gate)
        )
        self.supervisor.unsupervised.add("web")
        admin = self.prepare()
        self.supervisor.unsupervised.clear()
        self.gate.open()
        self.supervisor.start(process_specs.worker_spec(self.home))
        self.await_web()
        return StartupInfo(
            address=self.address,
            tunnel=listener.ssh_tunnel_command(self.bind, self.port),
            user=admin.get("created", ""),
            password=admin.get("password", ""),
        )

    def start_broker(self) -> None:
        self.supervisor.start(process_specs.broker_spec(self.home))
        if self.wait_for_broker():
            return
        self.raise_if_stopped()
        # Either its port was taken meanwhile or it cannot read its data. That holds
        # only task messages, which the sweep does not need.
        self.supervisor.children["broker"].kill()
        moved_to = broker.quarantine_data(self.home)
        self.supervisor.start(process_specs.broker_spec(self.home))
        if not self.wait_for_broker():
            raise self.startup_error("broker", "The embedded broker did not start.")
        if moved_to is not None:
            print_error(
                f"The broker could not read its file; it was moved to {moved_to}."
            )

    def wait_for_broker(self) -> bool:
        with ReadinessCheck(self.wake, lambda: broker.is_ready(self.home)) as ready:
            return self.supervisor.run_until(ready, BROKER_SECONDS)

    def prepare(self) -> dict[str, str]:
        preparation = PrepareRunner(self.home)
        try:
            self.supervisor.run_until(preparation.is_finished, PREPARE_SECONDS)
        finally:
            preparation.kill()
        self.raise_if_stopped()
        return preparation.result()

    def await_web(self) -> None:
        address = self.listener.getsockname()[:2]
        web = self.supervisor.children["web"]
        with ReadinessCheck(self.wake, lambda: is_web_healthy(*address)) as ready:
            self.supervisor.run_until(
                lambda: ready() or web.crash_count >= MAX_STARTUP_CRASHES, READY_SECONDS
            )
            if ready():
                return
        self.raise_if_stopped()
        raise self.startup_error("web", "The panel did not start to answer.")

    def raise_if_stopped(self) -> None:
        if self.wake.stop_requests:
            raise LaunchError("Stopped before the panel was up.")

    def startup_error(self, name: str, message: str) -> LaunchError:
        log = self.supervisor.children[name].spec.log
        return LaunchError(
            f"{message} Last lines of {log}:",
            code=EXIT_NOT_READY,
            evidence=last_lines(log, 15),
        )

    def stop(self) -> None:
        self.gate.open()
        self.supervisor.stop(after={"web": self.listener.close})
        self.lock.release()


def run(report_to: int | None = None) -> None:
    """Run the panel in the foreground; `report_to` is a pipe for the startup info."""
    launcher = Launcher()
    try:
        info = launcher.start()
        if report_to is None:
            print_banner(info, launcher)
        else:
            send_startup_info(info, report_to)
        launcher.supervisor.run_forever()
    finally:
        launcher.stop()
    say("The panel has stopped." + ("" if IS_CONTAINER else " Members keep running."))


def send_startup_info(info: StartupInfo, descriptor: int) -> None:
    """Send the startup info through a pipe, to keep the password out of logs."""
    with os.fdopen(descriptor, "w", encoding="utf-8") as pipe:
        json.dump(asdict(info), pipe)


def print_banner(info: StartupInfo, launcher: Launcher) -> None:
    say(f"\netcdpanel answers at {info.address}")
    print_login(asdict(info) | ({"tunnel": ""} if IS_CONTAINER else {}))
    print_home(launcher.home)
    if IS_CONTAINER:
        say("  It has no TLS, so publish its port only on 127.0.0.1.")
        say("Process members stop with this container; other members keep running.\n")
        return
    if launcher.bind not in LOOPBACK:
        say(
            f"  It listens on {launcher.bind} without TLS:"
            " others on the network can read"
        )
        say("  the login. Safer: ETCDPANEL_BIND=127.0.0.1 and the ssh line above.")
    say("Ctrl-C stops the panel; members keep running.\n")


def print_home(home: Home) -> None:
    say(f"  home   {home.path} (logs in {home.logs})")
    say(f"  shell  {format_invocation('status')}")


def print_login(info: dict[str, Any]) -> None:
    """Print the login; a generated password is shown once, as only its hash is kept."""
    if info["password"]:
        say(f"  login  {info['user']} / {info['password']}  (shown only now)")
    elif info["user"]:
        say(f"  login  {info['user']}, with ETCDPANEL_ADMIN_PASSWORD")
    else:
        say(
            "  login  as before. Forgotten? "
            f"{format_invocation('changepassword admin')}"
        )
    if info["tunnel"]:
        say(f"  from another machine:  {info['tunnel']}")
