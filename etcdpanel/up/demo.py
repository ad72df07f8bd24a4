"""`demo`: a panel in the background and a cluster of three, made through REST."""

import json
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from typing import TypeVar

from etcdpanel import home as homes
from etcdpanel.home import ROOT, Home, write_private
from etcdpanel.installation import format_invocation
from etcdpanel.up import background, lock
from etcdpanel.up.child import python_command
from etcdpanel.up.console import LaunchError, ProgressBar, format_table, say
from etcdpanel.up.prepare import ADMIN
from etcdpanel.up.rest import ApiClient, Json
from etcdpanel.up.run import print_home, print_login

ResultT = TypeVar("ResultT")

NAME = "demo"
SIZE = 3
# Known to corrupt data when members are killed; what the packaged etcd is.
CORRUPTING_VERSIONS = {"3.5.0", "3.5.1", "3.5.2"}
# A worker starts in seconds, but not on a machine that is busy with other work.
HOSTS_SECONDS = 180.0
OPERATION_SECONDS = 900.0
# For a release that is better than what is installed, but not worth a long wait.
FETCH_SECONDS = 30.0
STATUS_SECONDS = 20.0
POLL_SECONDS = 0.2


def demo() -> None:
    home = homes.from_environment()
    rest = ApiClient(*ensure_panel(home))
    if not cluster_exists_when_idle(rest):
        create(rest)
    print_cluster(rest)


def clean() -> None:
    """Remove the cluster through the panel, for only it knows all its parts."""
    home = homes.from_environment()
    rest = ApiClient(*ensure_panel(home))
    if cluster_exists_when_idle(rest):
        say(f"Deleting the cluster {NAME}.")
        path = f"/clusters/{NAME}/?confirm={NAME}"
        follow_operation(rest, rest.call("DELETE", path)["operation"])
    else:
        say(f"There is no cluster {NAME}.")
    background.stop()


def ensure_panel(home: Home) -> tuple[str, str]:
    """The address of the panel and a token for it."""
    told = background.start(home)
    found = lock.get_holder(home)
    if found is None:
        raise LaunchError(
            f"The panel on {home.path} has stopped again. Logs: {home.logs}"
        )
    if told is None:
        say(f"The panel is already running at {found.address}.")
    else:
        say(f"The panel runs at {found.address}, in the background.")
        print_login(told)
    print_home(home)
    return found.address, get_token(home, found.address)


def get_token(home: Home, address: str) -> str:
    """The one of last time if it still opens the door."""
    kept = home.run / "demo.json"
    try:
        value = str(json.loads(kept.read_text(encoding="utf-8"))["token"])
        ApiClient(address, value).get("/hosts/")
    except (OSError, ValueError, KeyError, LaunchError):
        value = new_token()
        write_private(kept, json.dumps({"token": value}))
    return value


def new_token() -> str:
    made = subprocess.run(  # noqa: S603  # our own command
        python_command(
            "-m", "etcdpanel", "create_api_token", "--user", ADMIN, "--name", NAME
        ),
        capture_output=True,
        text=True,
        cwd=ROOT,
        check=False,
    )
    if made.returncode:
        raise LaunchError(f"Could not create an API token:\n{made.stderr.strip()}")
    return made.stdout.strip()


def cluster_exists_when_idle(rest: ApiClient) -> bool:
    """Is the cluster there, once what is being done to it has ended?"""
    cluster = rest.find(f"/clusters/{NAME}/")
    if cluster is None:
        return False
    if cluster.get("operation"):
        say(f"Waiting for the {cluster['operation_kind']} of {NAME} to finish.")
        follow_operation(rest, cluster["operation"])
        return rest.find(f"/clusters/{NAME}/") is not None
    say(f"The cluster {NAME} already exists.")
    return True


def create(rest: ApiClient) -> None:
    """On the first place that works, saying why not on the others."""
    places = sorted(wait_for_hosts(rest), key=lambda host: host["kind"] != "docker")
    for number, host in enumerate(places):
        if not host["usable"]:
            say(f"Not on {host['name']}: {host['reason']} {host['cure']}".rstrip())
            continue
        try:
            create_on(rest, host)
        except LaunchError as error:
            if not any(other["usable"] for other in places[number + 1 :]):
                raise
            say(f"It failed on {host['name']}: {error}")
        else:
            return
    raise LaunchError("No host can run etcd; see the messages above.")


def create_on(rest: ApiClient, host: Json) -> None:
    """With the newest release if it soon comes, or else with what is installed."""
    newest = version_to_download(host)
    if newest:
        try:
            create_cluster(rest, host, newest, FETCH_SECONDS)
        except LaunchError as error:
            say(f"Not with etcd {newest}: {error}")
        else:
            return
    create_cluster(rest, host, host["default_version"])


def version_to_download(host: Json) -> str:
    """The newest release, where another is installed; an engine has its own way."""
    newest = next(iter(host["pullable"]), "") if host["kind"] == "process" else ""
    return newest if host["versions"] and newest not in host["versions"] else ""


def create_cluster(
    rest: ApiClient, host: Json, version: str, fetch_seconds: float = 0.0
) -> None:
    accept = ["release_corrupting"] if version in CORRUPTING_VERSIONS else []
    what = "containers" if host["kind"] == "docker" else "processes of this machine"
    say(f"Creating {NAME}: {SIZE} members of etcd {version} as {what}.")
    if accept:
        say(
            f"  etcd {version} is the only one available here, and it can corrupt data:"
            " use it to try things out, not for data you need."
        )
    body = {
        "name": NAME,
        "size": SIZE,
        "version": version,
        "bootstrap": "static",
        "hosts": [host["name"]],
        "accept": accept,
    }
    operation = rest.call("POST", "/clusters/", body)["operation"]
    if fetch_seconds:
        await_release(rest, operation, fetch_seconds)
    follow_operation(rest, operation)


def await_release(rest: ApiClient, operation: str, seconds: float) -> None:
    """Until it is fetched, or could not be; LaunchError when that takes too long."""
    say(f"  It is fetched first, for {seconds:.0f} s at most.")

    def is_decided() -> bool:
        found = rest.get(f"/operations/{operation}/")
        pulls = [step for step in found["steps"] if step["kind"] == "pull_image"]
        is_here = all(step["state"] == "succeeded" for step in pulls)
        return bool(found["finished_at"] or (found["steps"] and is_here))

    if poll_until(is_decided, seconds):
        return
    with suppress(LaunchError):  # it may have ended just now
        rest.call("POST", f"/operations/{operation}/cancel/")
    try:
        follow_operation(rest, operation)
    except LaunchError as error:
        late = f"it did not arrive within {seconds:.0f} s."
        raise LaunchError(late) from error


def wait_for_hosts(rest: ApiClient) -> list[Json]:
    """The hosts, once the worker has looked at each of them."""

    def all_seen() -> list[Json]:
        hosts = rest.results("/hosts/")
        return hosts if all(host["usable"] is not None for host in hosts) else []

    hosts = poll_until(all_seen, HOSTS_SECONDS)
    if not hosts:
        raise LaunchError("The worker has not checked the hosts yet. See its log.")
    return hosts


def poll_until(asks: Callable[[], ResultT], seconds: float) -> ResultT:
    """The first answer that is something, or the last one that was nothing."""
    end = time.monotonic() + seconds
    pause = threading.Event()
    while not (answer := asks()) and time.monotonic() < end:
        pause.wait(POLL_SECONDS)
    return answer


def follow_operation(rest: ApiClient, operation: str) -> None:
    """Its steps on the terminal until it has ended; LaunchError unless it did well."""
    progress = ProgressBar(sys.stdout)

    def ended() -> Json | None:
        found = rest.get(f"/operations/{operation}/")
        steps = found["steps"]
        done = [step for step in steps if step["state"] == "succeeded"]
        doing = [step for step in steps if step["state"] == "running"]
        progress.show(
            len(done), len(steps), describe_step(doing[0]) if doing else found["state"]
        )
        return found if found["finished_at"] else None

    found = poll_until(ended, OPERATION_SECONDS)
    progress.end()
    if found is None:
        raise LaunchError(f"Operation {operation} has not finished yet. See its page.")
    if found["state"] != "succeeded":
        raise operation_error(rest, found)


def describe_step(step: Json) -> str:
    return step["message"] or f"{step['kind']} {step['target']}".replace("_", " ")


def operation_error(rest: ApiClient, operation: Json) -> LaunchError:
    """Why it failed, what to do, and how it went."""
    events = rest.results(f"/operations/{operation['id']}/events/")
    end = f"Operation {operation['state'].replace('_', ' ')}:"
    said = (end, operation["explanation"], operation["advice"])
    return LaunchError(
        " ".join(filter(None, said)),
        evidence=(event["message"] for event in events[-20:]),
    )


def print_cluster(rest: ApiClient) -> None:
    """The membership as the panel sees it, and where to go from here."""
    path = f"/clusters/{NAME}/"

    def all_started() -> bool:
        """By a look of the panel that runs now, not by one of last week."""
        members = rest.results(f"{path}members/")
        is_known = rest.get(path)["verdict"]["state"] != "unknown"
        return is_known and all(m["status"] == "started" for m in members)

    poll_until(all_started, STATUS_SECONDS)
    members = rest.results(f"{path}members/")
    cluster = rest.get(path)
    say(f"\n{format_table([HEADING, *(member_row(member) for member in members)])}\n")
    verdict = cluster["verdict"]
    say(" ".join(filter(None, (verdict.get("what"), verdict["why"], verdict["do"]))))
    say(f"  open it          http://{rest.server}/clusters/{NAME}/")
    say(f"  ask etcd         {cluster['etcdctl']}")
    say(f"  stop the panel   {format_invocation('stop')}  (members keep running)")
    say(f"  delete it all    {format_invocation('demo-clean')}")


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
        f"{size / 1024:.0f} KiB" if size is not None else "",
    )
