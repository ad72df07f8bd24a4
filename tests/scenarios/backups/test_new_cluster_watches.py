"""A watch that moves to a clone or a restored cluster misses no event silently."""

from contextlib import contextmanager

import pytest

from tests.scenarios.backups.test_continuous_backup import record, window
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.discovery_setup import LINES, version
from tests.scenarios.panels import ports, unique
from tests.sequences.etcd import Connection, Endpoint, call
from tests.up.panels import until

pytestmark = pytest.mark.guarantee


def create(driven, name, **more):
    wanted = {"size": 1, "accept": ["size_one"], "tls": False, **ports(1), **more}
    driven.succeeded(driven.create(name, "local", **wanted))


def ask(driven, name, work):
    return call(Endpoint(endpoints(driven, name)[0]), work)


def put(driven, name, key):
    return ask(driven, name, lambda etcd: etcd.put(key, b"1")).revision


@contextmanager
def new_cluster(driven, *command):
    name, free = unique("copy"), ports(1)
    flags = (
        f"--client-port={free['client_ports'][0]}",
        f"--peer-port={free['peer_ports'][0]}",
    )
    driven.manage(*command, name, *flags, "--wait")
    yield name
    driven.succeeded(driven.delete(name))


@pytest.mark.parametrize("line", LINES)
def test_a_resumed_watch_gets_an_error(discovery_panel, name, line):
    driven = discovery_panel.driven
    create(driven, name, version=version(line))
    put(driven, name, "k/stored")
    record(driven, name)
    snapshot = driven.get(f"/clusters/{name}/snapshots/")["results"][0]["id"]
    seen = put(driven, name, "k/logged")
    until(lambda: window(driven, name)["ranges"][-1]["last_revision"] >= seen)

    for command, keys in (
        (("restore_cluster", snapshot, "--accept=newer_data", "--as"), {"k/stored"}),
        (("restore_cluster", name, "--as"), {"k/stored", "k/logged"}),
        (("clone_cluster", name), {"k/stored", "k/logged"}),
    ):
        with new_cluster(driven, *command) as copy:
            assert ask(driven, copy, Connection.read).keys.keys() == keys
            assert put(driven, copy, "k/new") > seen + 1
            assert ask(driven, copy, lambda etcd: etcd.is_watch_refused(seen + 1))

    with new_cluster(driven, "clone_cluster", "--keep-revision", name) as copy:
        assert put(driven, copy, "k/new") == seen + 1
        assert not ask(driven, copy, lambda etcd: etcd.is_watch_refused(seen))


def test_a_copy_of_a_revision_continues_above_a_later_restore(discovery_panel, name):
    driven, path = discovery_panel.driven, f"/clusters/{name}"
    create(driven, name)
    first = put(driven, name, "k/first")
    put(driven, name, "k/second")
    submit_and_wait(driven, "POST", f"{path}/snapshots/")
    driven.manage("restore_cluster", name, "--in-place", f"--confirm={name}", "--wait")
    seen = [put(driven, name, "k/later") for _ in range(5)][-1]

    past = ("restore_cluster", name, f"--at-revision={first}", "--as")
    with new_cluster(driven, *past) as copy:
        found = ask(driven, copy, Connection.read)
        assert (set(found.keys), found.revision > seen) == ({"k/first"}, True)
        assert ask(driven, copy, lambda etcd: etcd.is_watch_refused(seen + 1))
