"""New panels take over, given only a destination and its passphrase."""

import shutil
from contextlib import ExitStack

import pytest

from tests.machines.private import start_machines
from tests.scenarios.alerts.on_call import change_rule, receiving_alerts
from tests.scenarios.machines.observing import wait_for
from tests.scenarios.machines.site import Site, find_missing_keys
from tests.scenarios.panels import PanelClient
from tests.scenarios.tls import renewing
from tests.support.environment.prepared import TOKEN, put_tables
from tests.support.etcd import continuous_writer
from tests.support.ports import free_port
from tests.support.tls.tls_clients import issue
from tests.up.panels import Panel, until

PASSPHRASE = "correct horse battery"


@pytest.fixture
def original(kind, tmp_path_factory):
    """A site of its own, since its panel ends up superseded."""
    with start_machines(kind, 3, prefix="r") as machines:
        site = Site(machines, lambda: tmp_path_factory.mktemp("panel"), by_ssh=["r2"])
        try:
            site.start()
            yield site
        finally:
            site.stop()


@pytest.fixture
def restore(original, tmp_path, tmp_path_factory):
    """Return a function that starts a new panel from the destination."""
    (tmp_path / "passphrase").write_text(PASSPHRASE)
    source = (tmp_path / "vault", "--passphrase-file", tmp_path / "passphrase")
    shared = ("ETCDPANEL_ETCD_DIRS", "DOCKER_HOST")
    environment = {name: original.panel.environment[name] for name in shared}

    def start(*flags):
        site = Site(original.machines, lambda: tmp_path_factory.mktemp("panel"))
        home = tmp_path_factory.mktemp("panel") / "var"
        site.panel = Panel(home, free_port(), **environment)
        stack.callback(site.stop)
        if flags:  # saves the migrations, which the first restore has tested
            site.panel.home.create()
            put_tables(site.panel.home.database)
        arguments = ("restore-panel", *map(str, source), *flags)
        done = site.panel.command(*arguments, module="etcdpanel")
        assert done.returncode == 0, done.stdout + done.stderr
        site.panel.command("token", "confirm", "--all", module="etcdpanel")
        (home / TOKEN).write_text(original.client.token)
        site.client = PanelClient(site.panel.start())
        return site

    with ExitStack() as stack:
        yield start


def add_destination(site, folder):
    folder.mkdir()
    body = {"name": "vault", "address": str(folder), "passphrase": PASSPHRASE}
    assert site.client.ask("POST", "/destinations/", body)[0] == 201
    until(lambda: site.client.get("/destinations/vault/")["usable"])
    site.client.manage("approve_destination", "vault", "--archives")


def archives(folder):
    return set(folder.glob("panel-*/*.archive"))


def await_recorded(site):
    """Wait until the machines and the destination have the panel's epoch."""
    wanted = {"vault", *(machine.name for machine in site.machines)}

    def recorded():
        found = site.client.get("/takeover/")
        rows = (*found["hosts"], *found["destinations"])
        return {row["name"] for row in rows if row["epoch"] == found["epoch"] > 0}

    until(lambda: wanted <= recorded(), explain=recorded)


def resize(site, name):
    body = {"size": 5, "hosts": ["r1", "r2"]}
    status, answer = site.client.ask("POST", f"/clusters/{name}/resize/", body)
    return status, answer.get("code"), answer


def starts(site, name):
    return [member["started_at"] for member in site.client.started(name)[:3]]


def test_only_the_last_panel_to_take_over_resizes_and_renews(
    original, restore, tmp_path, monkeypatch
):
    # Starting a panel on the same machine can delay a write, which is no failure.
    monkeypatch.setattr(continuous_writer, "ANSWER_SECONDS", 30.0)
    timing = {"heartbeat_interval": 300, "election_timeout": 3000}
    name, vault = original.create_cluster(tls=True, options=timing), tmp_path / "vault"
    trust, started = issue(original.client, name).trust, starts(original, name)
    change_rule(original.client, "awaiting_takeover", hold_seconds=0)

    with (
        original.running_writer(name, trust) as writer,
        receiving_alerts(original.client) as on_call,
    ):
        add_destination(original, vault)
        until(lambda: archives(vault))

        # The original still runs.
        second = restore()
        second.client.await_check(name, lambda c: c["verdict"]["state"] == "healthy")
        assert resize(second, name)[:2] == (409, "awaiting_takeover")
        until(lambda: on_call.received(rule="awaiting_takeover", status="firing"))
        assert original.client.get("/takeover/")["status"] == "active"
        earlier = archives(vault)
        assert second.client.ask("POST", "/takeover/")[0] == 200
        await_recorded(second)
        on_call.await_firing("panel_superseded", "etcdpanel", "/takeover/")
        assert resize(original, name)[:2] == (409, "panel_superseded")
        until(lambda: archives(vault) - earlier)

        # The panel that makes changes is destroyed.
        second.stop()
        shutil.rmtree(second.panel.home.path)
        third = restore("--take-over")
        await_recorded(third)
        third.client.await_check(name, lambda c: c["verdict"]["state"] == "healthy")
        assert starts(third, name) == started
        written = list(writer.kept)
        assert written == [f"key-{number + 1}" for number in range(len(written))]

        status, _, answer = resize(third, name)
        assert status == 202, answer
        third.client.succeeded(answer["operation"])
        old = {renewing.served(member).serial for member in third.endpoints(name)}
        serials = renewing.renew(third.client, name)

    members = third.endpoints(name)
    assert {renewing.served(member).serial for member in members} == serials
    assert len(serials - old) == 5
    assert starts(third, name) == started
    assert not find_missing_keys(writer)
    wait_for(original, name, lambda c: c["verdict"]["code"] == "definition_outdated")
    operations = original.client.get("/operations/")["results"]
    assert [row["kind"] for row in operations] == ["create"]
