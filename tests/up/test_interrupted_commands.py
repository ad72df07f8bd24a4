"""Ctrl-C while a command loads, and the prompts of Django's commands for users."""

import signal
import sys

import pytest

from tests.support.commands.screen import CTRL_C, CTRL_D, CTRL_Z, Screen
from tests.support.environment.prepared import prepared
from tests.up.remote_client import RemoteClient

PROGRAM = "import sys\nfrom etcdpanel.command import main\nsys.exit(main())"
INTERRUPT_IMPORT = """
import signal, sys
def press(event, arguments):
    if event == "import" and arguments[0] == {module!r}:
        signal.raise_signal(signal.SIGINT)
sys.addaudithook(press)
"""


@pytest.fixture(scope="module")
def client(tmp_path_factory):
    """A user of a home that has the user `ann`, and no running panel."""
    folder = tmp_path_factory.mktemp("user")
    home = str(prepared(folder / "home"))
    client = RemoteClient(folder, ETCDPANEL_HOME=home, PS1="ready> ", HISTFILE="")
    client.program = PROGRAM
    client.succeed("migrate")
    client.succeed("createsuperuser", "--no-input", "--username=ann", "--email=")
    return client


def start(client, *arguments):
    return Screen([sys.executable, "-m", "etcdpanel", *arguments], client.environment)


def test_changepassword_hides_the_password_after_ctrl_z(client):
    with Screen(["bash", "--norc", "--noprofile", "-i"], client.environment) as bash:
        bash.answer("ready> ", f"'{sys.executable}' -m etcdpanel changepassword ann\n")
        bash.answer("Password: ", CTRL_Z)
        bash.answer("ready> ", "fg\n")
        bash.answer("Password: ", "canary-7c1e-horse\n" * 2)

        bash.expect("Password changed successfully")
        assert "canary" not in bash.text


@pytest.mark.parametrize(
    ("line", "prompt"),
    [
        ("changepassword ann", "Password: "),
        ("createsuperuser --username=bob --email=", "Password: "),
        ("createsuperuser", "Username"),
    ],
)
def test_ctrl_d_ends_a_command_for_users_with_one_line(client, line, prompt):
    with start(client, *line.split()) as screen:
        screen.answer(prompt, CTRL_D)

        assert screen.finish() == 1
        screen.expect("The input ended before the answer. Nothing was changed.\n")
        assert "Traceback" not in screen.text


def test_ctrl_c_ends_changepassword_quietly(client):
    with start(client, "changepassword", "ann") as screen:
        screen.answer("Password: ", CTRL_C)

        assert screen.finish() == -signal.SIGINT
        screen.expect("\n")
        assert screen.text.endswith("Password: \n")


@pytest.mark.parametrize(
    "module", ["clusters", "etcdpanel.pipes", "django", "clusters.models.operation"]
)
def test_ctrl_c_while_a_command_loads_exits_quietly(tmp_path, module):
    client = RemoteClient(tmp_path, ETCDPANEL_HOME=str(tmp_path))
    client.program = INTERRUPT_IMPORT.format(module=module) + PROGRAM

    done = client.run("cluster", "list")

    assert (done.returncode, done.stdout, done.stderr) == (-signal.SIGINT, "", "")
