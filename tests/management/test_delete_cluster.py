"""`manage.py delete_cluster`: deletion confirmed by repeating the name."""

import sys

import pytest

from clusters.models import Cluster, Operation
from tests.management.conftest import FakeTerminal


@pytest.fixture
def cluster(create):
    create()
    Operation.objects.update(state="succeeded")


def count_deletes():
    return Operation.objects.filter(kind="delete").count()


def test_confirmed_delete_starts_an_operation(manage, cluster):
    done = manage("delete_cluster", "a", "--confirm", "a")
    assert (done.code, count_deletes()) == (0, 1)
    assert "Requested: delete of a." in done.out


@pytest.mark.parametrize("words", [[], ["--confirm", "b"], ["--json"]])
def test_without_the_right_name_nothing_happens(manage, cluster, words):
    done = manage("delete_cluster", "a", *words)
    assert (done.code, count_deletes()) == (2, 0)
    assert "Type a to confirm: its data will be deleted." in done.out + done.err


@pytest.mark.parametrize(("typed", "code", "count"), [("a", 0, 1), ("b", 2, 0)])
def test_terminal_lists_the_resources_and_prompts(
    manage, cluster, monkeypatch, typed, code, count
):
    monkeypatch.setattr(sys, "stdin", FakeTerminal(f"{typed}\n"))
    done = manage("delete_cluster", "a")
    assert "etcd1 on world: container a-etcd1, volume a-etcd1-data" in done.out
    assert "network a-net" in done.out
    assert "Type a to delete all this: " in done.out
    assert (done.code, count_deletes()) == (code, count)


def test_json_mode_never_prompts(manage, cluster, monkeypatch):
    monkeypatch.setattr(sys, "stdin", FakeTerminal("a\n"))
    done = manage("delete_cluster", "a", "--json")
    assert (done.code, done.json()["code"], count_deletes()) == (2, "not_confirmed", 0)


def test_an_unknown_name_is_bad_input(manage):
    done = manage("delete_cluster", "nix", "--confirm", "nix")
    assert (done.code, done.err) == (2, "name: There is no cluster named nix.\n")


def test_second_delete_is_a_conflict(manage, cluster):
    manage("delete_cluster", "a", "--confirm", "a")
    assert manage("delete_cluster", "a", "--confirm", "a").code == 3


def test_waiting_ends_when_nothing_is_left(manage, create, worker, world):
    create("--wait")
    done = manage("delete_cluster", "a", "--confirm", "a", "--wait")
    assert (done.code, done.err) == (0, "")
    assert done.out.splitlines()[-1].startswith("a was deleted. Its final snapshot is")
    assert world.things() == {"instances": [], "volumes": [], "networks": []}
    assert not Cluster.objects.exists()


def test_delete_that_cancels_a_create_exits_with_0(manage, create, worker, world):
    world.form_after(60)
    create()
    done = manage("delete_cluster", "a", "--confirm", "a", "--wait", "--json")
    assert (done.code, done.json()["state"]) == (0, "cancelled")
    assert world.things() == {"instances": [], "volumes": [], "networks": []}
