"""The shell lines that look for the cluster's keys in a member's database."""

import subprocess

import pytest

from clusters.core.external.client_scripts import REFUSE_OTHER_HISTORY, quorum_script
from clusters.core.external.restore_scripts import subshell
from clusters.etcd.compat import etcdrpc


def run(script):
    return subprocess.run(
        ["/bin/sh", "-c", script], capture_output=True, text=True, check=False
    )


@pytest.mark.parametrize("revision", [9, 10, 1300, 170_000, 200_000, 21_000_000])
@pytest.mark.parametrize("offset", [0, 1, 128])
def test_a_key_must_have_the_same_create_revision(tmp_path, revision, offset):
    kv = etcdrpc.KeyValue(key=b"k", create_revision=revision + offset, mod_revision=1)
    (tmp_path / "db").write_bytes(kv.SerializeToString())
    etcdctl = f"""etcdctl() {{ echo '"Key" : "k"\n"CreateRevision" : {revision}'; }}"""

    done = run(
        subshell(f"db={tmp_path}/db has=99999999", etcdctl, REFUSE_OTHER_HISTORY)
    )

    assert done.returncode == ("another history" in done.stderr) == bool(offset)


@pytest.mark.parametrize(
    ("variables", "is_refused"),
    [("has=9", True), ("has=9 GIVE_UP_REVISION=9", False), ("has=", False)],
)
def test_data_is_not_given_up_if_the_keys_cannot_be_listed(variables, is_refused):
    etcdctl = "etcdctl() { false; }"
    done = run(subshell(f"db=db {variables}", etcdctl, REFUSE_OTHER_HISTORY))

    assert done.returncode == ("Cannot list" in done.stderr) == is_refused


@pytest.mark.parametrize(
    ("variables", "is_refused"),
    [("has=9", True), ("has=9 GIVE_UP_REVISION=9", False), ("has=1", False)],
)
def test_data_is_not_given_up_if_all_listed_keys_are_newer(variables, is_refused):
    etcdctl = """etcdctl() { echo '"Key" : "k"\n"CreateRevision" : 10'; }"""
    done = run(subshell(f"db=db {variables}", etcdctl, REFUSE_OTHER_HISTORY))

    assert done.returncode == ("can be compared" in done.stderr) == is_refused


def test_a_rejected_user_shows_a_quorum_with_a_warning():
    etcdctl = "etcdctl() { echo 'user name is empty' >&2; false; }"
    done = run(quorum_script(["db=db has=9 urls=a", etcdctl]))

    assert "Cannot list" in done.stdout
    assert "The quorum is back" in done.stdout
