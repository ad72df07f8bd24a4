"""Scripts run on a real sshd: input, output, deadlines and lost connections."""

import hashlib
import multiprocessing
import os
import stat
from concurrent.futures import ThreadPoolExecutor

import pytest

from clusters.core.errors import Unavailable
from clusters.drivers.ssh import CommandCanceled
from tests.drivers.ssh.failures import code_of, error_of
from tests.up.panels import until

pytestmark = pytest.mark.real

END_SESSIONS = "pkill -KILL -u admin -x sshd"


def test_a_script_gets_its_input_and_returns_status_and_output(connect):
    ssh = connect()

    result = ssh.run("cat; echo \"it's\" '$HOME' >&2; exit 3", stdin=b"\0\xff")

    assert (result.status, result.stdout) == (3, b"\0\xff")
    assert result.stderr == "it's $HOME\n"
    assert ssh.run("kill -KILL $$").status == 137
    assert ssh.run("exit 124").status == 124
    assert ssh.run("exit 0", stdin=bytes(20_000_000)).ok


def test_files_are_streamed_both_ways(connect, tmp_path):
    ssh, source, target = connect(), tmp_path / "in", tmp_path / "out"
    source.write_bytes(os.urandom(12_000_000))
    sent = []

    result = ssh.run("cat", stdin=[b"x", source], stdout=target, progress=sent.append)

    assert result.ok
    expected = hashlib.sha256(b"x" + source.read_bytes()).digest()
    assert hashlib.sha256(target.read_bytes()).digest() == expected
    assert stat.S_IMODE(target.stat().st_mode) == 0o600
    assert sent[-1] == 12_000_001
    assert ssh.run("echo part; exit 1", stdout=target).status == 1
    assert not target.exists()


def test_sudo_is_used_only_where_it_is_allowed(connect):
    assert connect().run("id -un", sudo=True).text == "root\n"
    assert connect("root").run('echo "$SUDO_USER"', sudo=True).text == "\n"
    error = error_of(connect("guest").run, "id", sudo=True)
    assert error.code == "no_sudo"
    assert "guest ALL=(ALL) NOPASSWD: ALL" in str(error.advice)


def test_a_login_shell_can_neither_add_output_nor_fake_success(connect, machine):
    machine.run("cp ~guest/.bashrc /tmp/rc; sed -i '1i echo welcome' ~guest/.bashrc")
    try:
        assert connect("guest").run("echo mine").text == "mine\n"
        machine.run("sed -i '1a exit 0' ~guest/.bashrc")
        error = error_of(connect("guest").run, "echo mine")
    finally:
        machine.run("cp /tmp/rc ~guest/.bashrc")

    assert error.code == "ssh_failed"
    assert "welcome" in str(error)


def test_more_commands_than_the_server_has_sessions_all_run(connect, machine):
    with machine.configure_sshd("MaxSessions 3"), ThreadPoolExecutor(16) as threads:
        ssh = connect()
        results = threads.map(lambda n: ssh.run(f"echo {n}").text, range(24))

        assert list(results) == [f"{n}\n" for n in range(24)]


def test_commands_that_miss_their_deadline_end_and_free_their_sessions(
    connect, machine
):
    ssh = connect()
    ssh.connect()
    script = "trap '' TERM; tail -f /dev/null"

    with ThreadPoolExecutor(12) as threads:
        codes = set(
            threads.map(lambda _: code_of(ssh.run, script, timeout=1), range(12))
        )

    assert codes == {"command_timeout"}
    assert ssh.run("echo next").text == "next\n"
    until(
        lambda: machine.succeeds("pgrep -u admin -x tail"), holds=lambda runs: not runs
    )


def test_a_stopped_command_ends_on_the_machine(connect, machine):
    ssh = connect()

    with pytest.raises(CommandCanceled):
        ssh.run(
            "tail -f /dev/null",
            timeout=600,
            stop=lambda: machine.succeeds("pgrep -u admin -x tail"),
        )

    until(
        lambda: machine.succeeds("pgrep -u admin -x tail"), holds=lambda runs: not runs
    )


@pytest.mark.parametrize("size", [0, 30_000_000])
def test_a_lost_connection_is_never_a_result(connect, tmp_path, size):
    ssh, target = connect(), tmp_path / "out"

    error = error_of(
        ssh.run, f"echo part; {END_SESSIONS}", stdin=bytes(size), stdout=target
    )

    assert isinstance(error, Unavailable)
    assert error.code == "connection_lost"
    assert ("during an upload" in str(error)) == bool(size)
    assert not target.exists()
    assert ssh.run("echo again").text == "again\n"


def test_a_silent_machine_fails_calls_at_once_and_is_used_again(connect, machine):
    ssh = connect()
    ssh.connect()
    machine.cut_off_from_panel()

    assert code_of(ssh.run, "true", timeout=600) == "host_unreachable"
    machine.reconnect()
    assert code_of(ssh.run, "true") == "host_unreachable"
    until(lambda: code_of(ssh.run, "true"), holds=lambda code: not code)


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_forked_child_leaves_its_parents_connection_alone(connect):
    ssh = connect()
    port = ssh.run("echo $SSH_CLIENT").text
    socket = ssh.forward(("127.0.0.1", 22))

    def use_and_close():
        assert ssh.run("echo $SSH_CLIENT").text != port
        ssh.close()

    child = multiprocessing.get_context("fork").Process(target=use_and_close)
    child.start()
    child.join(60)

    assert child.exitcode == 0
    assert ssh.run("echo $SSH_CLIENT").text == port
    assert socket.is_socket()
