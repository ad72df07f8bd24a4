"""Commands that put and get a key without installing etcdctl."""

import shlex
from collections.abc import Iterator
from dataclasses import dataclass

from clusters.core.auth.example_user import example_user
from clusters.core.auth.state import AuthState
from clusters.core.clients.locations import ClientLocation, describe_machine
from clusters.core.health.status import MemberStatus
from clusters.core.text import say
from clusters.core.tls.snippets.quoting import shell_word
from clusters.core.tls.snippets.shell import key_argument
from clusters.loopback import is_own_loopback
from clusters.queries.authentication import last_known_auth
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.clusters.client_commands import ClientCommands
from clusters.queries.clusters.detail import ClusterPage
from clusters.queries.clusters.locations import find_loopback_id, load_machines
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class Shortcut:
    """The lines for one location. `key` is "panel" or "docker"."""

    location: ClientLocation
    key: str
    title: str
    text: str
    help: str


def etcdctl_shortcuts(
    cluster: ClusterPage, commands: ClientCommands, key: str = "hello", user: str = ""
) -> Iterator[Shortcut]:
    """Yield those that work for a managed cluster, the best of each location first."""
    row, locations = find_cluster(cluster.name), cluster.require_locations()
    spec, machines = row.to_spec(row.members.all()), load_machines(row)
    title = translate(say("With etcdpanel"))
    text = _panel_commands(cluster.name, commands, key, user)
    # A panel in a container has its own loopback interface, as another machine has.
    is_here = all(is_own_loopback(find_loopback_id(h)) for h in machines.values())
    if locations.machine.urls and is_here:
        advice = say("Run this where the panel runs. It fills in the connection.")
        yield Shortcut(
            location=ClientLocation.MACHINE,
            key="panel",
            title=title,
            text=text,
            help=translate(advice),
        )
    if locations.remote.urls:
        advice = say("Run `etcdpanel login` with the panel's URL first.")
        yield Shortcut(
            location=ClientLocation.REMOTE,
            key="panel",
            title=title,
            text=text,
            help=translate(advice),
        )
    if not (cluster.from_containers.etcdctl and locations.machine.urls):
        return
    started = {m.name for m in cluster.members if m.condition == MemberStatus.STARTED}
    voter = next((m for m in spec.voters if m.name in started), spec.voters[0])
    machine = describe_machine(spec, machines) if len(spec.hosts) == 1 else voter.host
    advice = say("Run this on {machine}.", machine=machine)
    login = _login_flag(commands, user)
    terminal = " -it" if login else ""  # for the password prompt
    etcdctl = f"docker exec{terminal} {spec.instance(voter)} etcdctl{login}"
    for location in (ClientLocation.MACHINE, ClientLocation.CONTAINER):
        yield Shortcut(
            location=location,
            key="docker",
            title=translate(say("In a member's container")),
            text=_put_and_get(etcdctl, key),
            help=translate(advice),
        )


def _panel_commands(cluster: str, commands: ClientCommands, key: str, user: str) -> str:
    if not (commands.wants_login and commands.has_tls):
        login = _login_flag(commands, user)
        return _put_and_get(f"etcdpanel etcdctl {cluster}{login}", key)
    setup: list[str] = []
    if not user:
        state, _seen_at = last_known_auth(cluster) or (AuthState(), None)
        user, setup = example_user(cluster, state, key)
    as_user = f"etcdpanel etcdctl --as={shlex.quote(user)} {cluster}"
    if not setup:
        return _put_and_get(as_user, key)
    # Skip the setup once it is done, since a role or user cannot be added twice.
    is_done = f"{as_user} put {key_argument(key)} world >/dev/null 2>&1"
    steps = " &&\n  ".join(setup)
    return f"{is_done} || {{\n  {steps}\n}} &&\n{_put_and_get(as_user, key)}"


def _login_flag(commands: ClientCommands, user: str) -> str:
    return f" --user={shell_word(user or 'root')}" if commands.wants_login else ""


def _put_and_get(etcdctl: str, key: str) -> str:
    word = key_argument(key)
    # Joined by && so that a password prompt does not read the second line as its input.
    return f"{etcdctl} put {word} world &&\n{etcdctl} get {word}"
