"""`demo`: starts a background panel and creates a three-member cluster via REST."""

import json
import shlex
import shutil
import subprocess
import sys
import sysconfig
import time
from collections.abc import Callable
from contextlib import suppress
from datetime import datetime
from pathlib import Path

from clusters.core.etcd.releases import Advisory, get_data_loss_bugs, known_version
from clusters.core.provisioning.default_release import keep_safest
from etcdpanel import home as panel_home
from etcdpanel.home import ROOT, Home, write_private
from etcdpanel.invocation import format_invocation
from etcdpanel.up import background, etcd_build, lock
from etcdpanel.up.api_client import ApiClient, Json
from etcdpanel.up.child import python_command
from etcdpanel.up.console import LaunchError, ProgressBar, format_table, say
from etcdpanel.up.prepare import ADMIN
from etcdpanel.up.run import print_home, print_login

NAME = "demo"
SIZE = 3
# A worker starts in seconds, except on a busy machine.
HOSTS_SECONDS = 180.0
OPERATION_SECONDS = 900.0
# For a release that is newer than the installed one but not worth a long wait.
FETCH_SECONDS = 30.0
STATUS_SECONDS = 20.0
POLL_SECONDS = 0.2


def demo() -> None:
    home = panel_home.from_environment()
    api = ApiClient(*ensure_panel(home))
    if cluster_exists_when_idle(api):
        say(f"The cluster {NAME} already exists.")
    else:
        wait_for_built_etcd(api, home)
        create(api, home)
    print_cluster(api)


def clean() -> None:
    """Delete the cluster through the panel, which knows all its parts, then stop."""
    home = panel_home.from_environment()
    api = ApiClient(*ensure_panel(home))
    if cluster_exists_when_idle(api):
        say(f"Deleting the cluster {NAME}.")
        path = f"/clusters/{NAME}/?confirm={NAME}&snapshot=false"
        follow_operation(api, api.call("DELETE", path)["operation"])
    else:
        say(f"There is no cluster {NAME}.")
    background.stop()


def ensure_panel(home: Home) -> tuple[str, str]:
    """Start the panel if necessary, and return its address and an API token."""
    startup_info = background.start(home)
    found = lock.get_holder(home)
    if found is None:
        raise LaunchError(
            f"The panel on {home.path} has stopped again. Logs: {home.logs}"
        )
    if startup_info is None:
        say(f"The panel is already running at {found.address}.")
    else:
        say(f"The panel runs at {found.address}, in the background.")
        print_login(startup_info)
    print_home(home)
    return found.address, get_token(home, found.address)


def get_token(home: Home, address: str) -> str:
    """Return the saved API token if it is still valid, otherwise a new one."""
    token_file = home.run / "demo.json"
    try:
        value = str(json.loads(token_file.read_text(encoding="utf-8"))["token"])
        ApiClient(address, value).get("/hosts/")
    except OSError, ValueError, KeyError, LaunchError:
        value = new_token()
        write_private(token_file, json.dumps({"token": value}))
    return value


def new_token() -> str:
    result = subprocess.run(  # noqa: S603  # our own command
        python_command(
            "-m", "etcdpanel", "create_api_token", "--user", ADMIN, "--name", NAME
        ),
        capture_output=True,
        text=True,
        cwd=ROOT,
        check=False,
    )
    if result.returncode:
        raise LaunchError(f"Could not create an API token:\n{result.stderr.strip()}")
    return result.stdout.strip()


def cluster_exists_when_idle(api: ApiClient) -> bool:
    """Wait for any running operation, then return whether the cluster exists."""
    cluster = api.find(f"/clusters/{NAME}/")
    if cluster is None:
        return False
    if cluster.get("operation"):
        say(f"Waiting for the {cluster['operation_kind']} of {NAME} to finish.")
        follow_operation(api, cluster["operation"])
        return api.find(f"/clusters/{NAME}/") is not None
    return True


def create(api: ApiClient, home: Home) -> None:
    """Create the cluster on the first host that works, explaining each one skipped."""
    # Containers first, except on Podman, which is only partly tested.
    hosts = sorted(
        wait_for_hosts(api),
        key=lambda host: ("Podman" in host.get("engine", ""), host["kind"] != "docker"),
    )
    for number, host in enumerate(hosts):
        if not host["usable"]:
            say(f"Not on {host['name']}: {host['reason']} {host['cure']}".rstrip())
            continue
        try:
            create_on(api, host, home)
        except LaunchError as error:
            if not any(other["usable"] for other in hosts[number + 1 :]):
                raise
            say(f"It failed on {host['name']}: {error}")
        else:
            return
    raise LaunchError("No host can run etcd; see the messages above.")


def create_on(api: ApiClient, host: Json, home: Home) -> None:
    """Use the newest release if it downloads quickly, otherwise a safe installed one.

    Without a safe one, build the newest. An unsafe release is the last resort.
    """
    newest = version_to_download(host)
    if not newest:
        version = host["default_version"]
        is_unsafe = host["kind"] == "process" and list_data_loss_bugs(version)
        if is_unsafe and etcd_build.build_once(home):
            wait_for_built_etcd(api, home)
            version = etcd_build.VERSION
        create_cluster(api, host, version)
        return
    installed = safest_installed(host)
    try:
        create_cluster(api, host, newest, FETCH_SECONDS if installed else 0.0)
    except LaunchError as error:
        say(f"Not with etcd {newest}: {error}")
        is_safe = installed and not list_data_loss_bugs(installed)
        if not is_safe and etcd_build.build_once(home):
            installed = etcd_build.VERSION
        if not installed:
            raise
        create_cluster(api, host, installed)


def version_to_download(host: Json) -> str:
    """Return the newest release if a process host has only others; otherwise ""."""
    if host["kind"] != "process":
        return ""
    if host["default_version"] not in host["versions"]:
        return str(host["default_version"])
    newest = next(iter(host["pullable"]), "")
    return "" if newest in host["versions"] else newest


def safest_installed(host: Json) -> str:
    versions = [
        version for text in host["versions"] if (version := known_version(text))
    ]
    return str(max(keep_safest(versions), default=""))


def list_data_loss_bugs(version: str) -> list[Advisory]:
    known = known_version(version)
    return get_data_loss_bugs(known) if known else []


def create_cluster(
    api: ApiClient, host: Json, version: str, fetch_seconds: float = 0.0
) -> None:
    bugs = list_data_loss_bugs(version)
    runtime = "containers" if host["kind"] == "docker" else "processes of this machine"
    say(f"Creating {NAME}: {SIZE} members of etcd {version} as {runtime}.")
    if bugs:
        say(
            f"  No safer etcd than {version} is installed, and it can corrupt data:"
            " use it to try things out, not for data you need."
        )
        if host["kind"] == "process" and (advice := etcd_build.format_advice()):
            say(f"  To use a current etcd, built with Go: {advice}")
    body = {
        "name": NAME,
        "size": SIZE,
        "version": version,
        "bootstrap": "static",
        "hosts": [host["name"]],
        "tls": False,
        "accept": [bug.code for bug in bugs if bug.must_accept],
    }
    operation = api.call("POST", "/clusters/", body)["operation"]
    if fetch_seconds:
        await_release(api, operation, fetch_seconds)
    follow_operation(api, operation)


def await_release(api: ApiClient, operation: str, seconds: float) -> None:
    """Wait for the download to end; on a timeout, cancel and raise LaunchError."""
    say(f"  It is fetched first, for {seconds:.0f} s at most.")

    def is_decided() -> bool:
        found = api.get(f"/operations/{operation}/")
        pulls = [step for step in found["steps"] if step["kind"] == "pull_image"]
        is_downloaded = all(step["state"] == "succeeded" for step in pulls)
        return bool(found["finished_at"] or (found["steps"] and is_downloaded))

    if poll_until(is_decided, seconds):
        return
    with suppress(LaunchError):  # it may have just finished
        api.call("POST", f"/operations/{operation}/cancel/")
    try:
        follow_operation(api, operation)
    except LaunchError as error:
        message = f"it did not arrive within {seconds:.0f} s."
        raise LaunchError(message) from error


def wait_for_built_etcd(api: ApiClient, home: Home) -> None:
    """Wait until this machine's host has been checked since the last `make etcd`."""
    built = [file.stat().st_mtime for file in home.path.glob("releases/*/.keep")]

    def is_checked() -> bool:
        times = [h["seen_at"] for h in api.results("/hosts/") if h["name"] == "local"]
        return all(
            seen and datetime.fromisoformat(seen).timestamp() > max(built)
            for seen in times
        )

    if built:
        poll_until(is_checked, STATUS_SECONDS)


def wait_for_hosts(api: ApiClient) -> list[Json]:
    """Return the hosts once the worker has checked each of them."""

    def checked_hosts() -> list[Json]:
        hosts = api.results("/hosts/")
        return hosts if all(host["usable"] is not None for host in hosts) else []

    hosts = poll_until(checked_hosts, HOSTS_SECONDS)
    if not hosts:
        raise LaunchError("The worker has not checked the hosts yet. See its log.")
    return hosts


def poll_until[ResultT](check: Callable[[], ResultT], seconds: float) -> ResultT:
    """Return the first truthy result of `check`, or the last one at the timeout."""
    deadline = time.monotonic() + seconds
    while not (result := check()) and time.monotonic() < deadline:
        time.sleep(POLL_SECONDS)
    return result


def follow_operation(api: ApiClient, operation: str) -> None:
    """Show an operation's progress until it ends; raise LaunchError if it fails."""
    progress = ProgressBar(sys.stdout)

    def ended() -> Json | None:
        found = api.get(f"/operations/{operation}/")
        steps = found["steps"]
        done = [step for step in steps if step["state"] == "succeeded"]
        running = [step for step in steps if step["state"] == "running"]
        progress.show(
            len(done),
            len(steps),
            describe_step(running[0]) if running else found["state"],
        )
        return found if found["finished_at"] else None

    found = poll_until(ended, OPERATION_SECONDS)
    progress.end()
    if found is None:
        raise LaunchError(f"Operation {operation} has not finished yet. See its page.")
    if found["state"] != "succeeded":
        raise operation_error(api, found)


def describe_step(step: Json) -> str:
    return step["message"] or f"{step['kind']} {step['target']}".replace("_", " ")


def operation_error(api: ApiClient, operation: Json) -> LaunchError:
    """Return an error with a failed operation's cause, advice and last events."""
    events = api.results(f"/operations/{operation['id']}/events/")
    heading = f"Operation {operation['state'].replace('_', ' ')}:"
    parts = (heading, operation["explanation"], operation["advice"])
    return LaunchError(
        " ".join(filter(None, parts)),
        evidence=(event["message"] for event in events[-20:]),
    )


def print_cluster(api: ApiClient) -> None:
    """Print the cluster's members, its health and the next steps."""
    path = f"/clusters/{NAME}/"

    def all_started() -> bool:
        """Return whether a recent health check found all members started."""
        members = api.results(f"{path}members/")
        is_known = api.get(path)["verdict"]["state"] != "unknown"
        return is_known and all(m["status"] == "started" for m in members)

    poll_until(all_started, STATUS_SECONDS)
    members = api.results(f"{path}members/")
    cluster = api.get(path)
    say(f"\n{format_table([HEADING, *(member_row(member) for member in members)])}\n")
    health = cluster["verdict"]
    say(" ".join(filter(None, (health.get("what"), health["why"], health["do"]))))
    if "https://" not in cluster["etcdctl"]:
        say(f"It has no TLS. {cluster['client_locations']['summary']}")
    say(f"  open it          http://{api.server}/clusters/{NAME}/")
    say(f"  ask etcd         {runnable_etcdctl(cluster['etcdctl'])}")
    say(f"  stop the panel   {format_invocation('stop')}  (members keep running)")
    say(f"  delete it all    {format_invocation('demo-clean')}")


def runnable_etcdctl(command: str) -> str:
    """Return an etcdctl command line, with the bundled etcdctl if the PATH has none."""
    bundled = Path(sysconfig.get_path("scripts")) / "etcdctl"
    if not command or shutil.which("etcdctl") or not bundled.is_file():
        return command
    return shlex.quote(str(bundled)) + command.removeprefix("etcdctl")


HEADING = ("NAME", "ID", "STATUS", "ROLE", "ENDPOINT", "VERSION", "DB SIZE")


def member_row(member: Json) -> tuple[str, ...]:
    size = member["db_size"]
    return (
        member["name"],
        member["id"],
        member["status"],
        "leader" if member["is_leader"] else member["role"],
        member["endpoint"],
        member["version"],
        f"{size / 1024:.1f} KB" if size is not None else "",
    )
