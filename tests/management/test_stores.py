"""Commands for discovery stores and their tokens."""

import io
import re
import sys

import pytest

from clusters.actions.discovery import tokens
from clusters.core.discovery_config import StoreAccess
from clusters.core.text import say
from clusters.models import Cluster, DiscoveryToken, Observation, Operation, Store
from tests.management.conftest import FakeTerminal

URL = re.compile(r"http://[a-z0-9.]+:\d+/v2/keys/_etcd/registry/[0-9a-f]{32}\n")
CANARY = "canary-7c1e"


@pytest.fixture
def create_managed_store(manage, host):
    """Return a function that runs `create_store meet --host world` with extra
    arguments.
    """

    def ask(*more, **how):
        arguments = ("create_store", "meet", "--host", "world", "--version", "3.5.36")
        return manage(*arguments, *more, **how)

    return ask


@pytest.fixture
def ours(manage, db):
    done = manage(
        "create_store", "ours", "--protocol", "v3", "--member-url", EXTERNAL_URL
    )
    assert done.code == 0, done.err
    return Store.objects.get(name="ours")


EXTERNAL_URL = "http://10.0.0.5:2379"


# Stores


def test_managed_store_starts_an_operation(create_managed_store):
    done = create_managed_store(
        "--client-port", "23790", "--peer-port", "23800", "--anonymous"
    )
    operation = Operation.objects.get()
    assert (done.code, done.err) == (0, "")
    assert f"operation {operation.pk}" in done.out
    member = Cluster.objects.get().members.get()
    assert (member.client_port, member.peer_port) == (23790, 23800)
    assert Store.objects.get().anonymous


def test_wait_prints_the_store_in_a_table(create_managed_store, worker):
    done = create_managed_store("--wait")
    assert (done.code, done.err) == (0, "")
    headings, row = done.out.splitlines()[-2:]
    assert headings.split()[:2] == ["NAME", "PROTOCOL"]
    assert row.split()[:2] == ["meet", "v2"]


def test_wait_with_json_includes_the_store(create_managed_store, worker):
    result = create_managed_store("--wait", "--json").json()
    assert result["state"] == "succeeded"
    assert result["store"]["name"] == "meet"
    assert result["store"]["is_managed"]


def test_each_error_line_names_its_option(manage, host):
    done = manage("create_store", "B A", "--protocol", "v2", "--host", "nowhere")
    assert done.code == 2
    fields = [line.split(":")[0] for line in done.err.splitlines()]
    assert "name" in fields
    assert "host" in fields
    assert not Store.objects.exists()


def test_external_store_is_saved(ours, manage):
    assert (ours.member_url, ours.protocol) == (EXTERNAL_URL, "v3")
    assert not Operation.objects.exists()


def test_secrets_come_from_files_and_are_never_printed(manage, db, tmp_path):
    files = []
    for name in ("password", "ca", "cert", "key"):
        path = tmp_path / name
        path.write_text(f"{CANARY}-{name}\n")
        files += [f"--{name}-file", str(path)]
    arguments = (
        "--protocol",
        "v3",
        "--member-url",
        EXTERNAL_URL,
        "--user",
        "panel",
        *files,
    )
    done = manage("create_store", "ours", *arguments, "--json")
    assert (done.code, done.json()["has_login"]) == (0, True)
    assert CANARY not in done.out + done.err + manage("list_stores", "--json").out
    assert Store.objects.get().access == StoreAccess(
        user="panel",
        password=f"{CANARY}-password",
        ca=f"{CANARY}-ca\n",
        cert=f"{CANARY}-cert\n",
        key=f"{CANARY}-key\n",
    )


def test_password_can_be_read_from_stdin(manage, db, monkeypatch):
    monkeypatch.setattr(sys, "stdin", io.StringIO("secret\n"))
    arguments = ("--protocol", "v3", "--member-url", EXTERNAL_URL, "--user", "panel")
    manage("create_store", "ours", *arguments, "--password-file", "-")
    assert Store.objects.get().access.password == "secret"


def test_missing_file_is_reported(manage, db, tmp_path):
    gone = str(tmp_path / "gone")
    done = manage("create_store", "a", "--member-url", EXTERNAL_URL, "--ca-file", gone)
    assert done.code == 2
    assert done.err.startswith(f"ca-file: Cannot read {gone}")


def test_list_shows_the_address_and_why_a_store_is_unusable(manage, ours):
    facts = {
        "code": "x",
        "reason": say("No answer.").as_json(),
        "cure": say("Start it.").as_json(),
    }
    Observation.keep("unusable", facts, store=ours)
    done = manage("list_stores")
    _headings, row, why = done.out.splitlines()
    assert row.split()[:4] == ["ours", "v3", "unusable", "-"]
    assert EXTERNAL_URL in row
    assert why == "ours: No answer. Start it."
    (found,) = manage("list_stores", "--json").json()
    assert (found["name"], found["usable"]) == ("ours", False)


def test_list_shows_a_store_being_created(manage, create_managed_store):
    create_managed_store()
    assert manage("list_stores").out.splitlines()[1].split()[2] == "creating"


@pytest.mark.parametrize("words", [[], ["--confirm", "b"], ["--json"]])
def test_delete_requires_the_exact_name(manage, ours, words):
    done = manage("delete_store", "ours", *words)
    assert done.code == 2
    assert "Type ours to confirm" in done.out + done.err
    assert Store.objects.exists()


def test_external_store_is_only_removed_from_the_panel(manage, ours):
    done = manage("delete_store", "ours", "--confirm", "ours")
    assert (done.code, done.err) == (0, "")
    assert done.out == (
        "Removed ours from the panel; the store itself keeps running.\n"
    )
    assert not Store.objects.exists()


def test_terminal_prompts_for_the_name(manage, ours, monkeypatch):
    monkeypatch.setattr(sys, "stdin", FakeTerminal("ours\n"))
    done = manage("delete_store", "ours", "--json")
    assert done.code == 2
    done = manage("delete_store", "ours")
    assert "ours has 0 unused tokens." in done.out
    assert done.code == 0


def test_managed_store_is_deleted_with_its_resources(
    manage, create_managed_store, worker, world
):
    create_managed_store("--wait")
    done = manage("delete_store", "meet", "--confirm", "meet", "--wait")
    assert (done.code, done.err) == (0, "")
    assert done.out.splitlines()[-1] == "meet was deleted."
    assert not Store.objects.exists()
    assert world.things()["instances"] == []


def test_store_in_use_by_a_bootstrap_cannot_be_deleted(
    manage, create_managed_store, create
):
    create_managed_store()
    Operation.objects.update(state="succeeded")
    create()
    Cluster.objects.filter(name="a").update(ticket={"store": "meet"})
    done = manage("delete_store", "meet", "--confirm", "meet")
    assert done.code == 3
    assert "Members of a are currently registering in meet." in done.err


def test_unknown_store_is_bad_input(manage, db):
    done = manage("delete_store", "nix", "--confirm", "nix")
    assert (done.code, done.err) == (
        2,
        "name: There is no discovery store named nix.\n",
    )


# Tokens


def test_a_token_is_printed_and_nothing_else(manage, create_managed_store, worker):
    create_managed_store("--wait")
    done = manage("new_token", "--store", "meet", "--size", "5")
    assert (done.code, done.err) == (0, "")
    assert URL.fullmatch(done.out)
    assert DiscoveryToken.objects.get().size == 5
    found = manage("new_token", "--json").json()
    assert (found["size"], found["state"]) == (3, "fresh")


def test_reached_as_sets_the_host_in_the_url(manage, create_managed_store, worker):
    create_managed_store("--wait")
    Cluster.objects.update(bind_address="0.0.0.0")
    done = manage("new_token", "--reached-as", "box.example")
    assert done.out.startswith("http://box.example:")
    odd = manage("new_token", "--reached-as", "a b")
    assert odd.code == 2
    assert odd.err.startswith("reached-as: ")


def test_missing_worker_is_a_failure_not_bad_input(
    manage, create_managed_store, monkeypatch
):
    monkeypatch.setattr(tokens, "MAX_WAIT_SECONDS", 0.0)
    create_managed_store()
    done = manage("new_token")
    assert (done.code, done.out) == (1, "")
    assert done.err.startswith("No token was created: No worker responded in time.")
    assert manage("new_token", "--size", "0").code == 2


def test_tokens_are_listed_with_their_registrations(manage, ours):
    rows = [{"member_id": "a1", "name": "etcd1", "peer_urls": []}]
    DiscoveryToken.objects.create(
        mode="discovery_v3",
        store=ours,
        place="ours",
        size=3,
        address="t1",
        registrations=rows,
        cluster_name="shop",
    )
    _headings, row = manage("list_tokens").out.splitlines()
    assert row.split()[:6] == ["fresh", "ours", "1", "of", "3:", "etcd1"]
    assert row.endswith("t1")
    (found,) = manage("list_tokens", "--store", "ours", "--json").json()
    assert (found["cluster"], found["address"]) == ("shop", "t1")
    assert manage("list_tokens", "--store", "other", "--json").json() == []
    assert manage("list_tokens", "--limit", "0").err.startswith("limit: Choose from 1")
