"""Prompts at a real terminal: echo, job control, pasted lines, Ctrl-C and Ctrl-D."""

import select
import shlex
import subprocess
import sys

import pytest

from tests.support.commands.screen import CTRL_C, CTRL_D, CTRL_Z, Screen
from tests.up.remote_client import RemoteClient

# Prompts for each argument, and prints the answers in capitals.
PROGRAM = """
import sys
from clusters.management.terminal.local import LocalTerminal
try:
    print([LocalTerminal().read_password(f"{name}: ").upper() for name in sys.argv[1:]])
except (EOFError, KeyboardInterrupt) as error:
    print(type(error).__name__)
"""
ASK = [sys.executable, "-c", PROGRAM]


@pytest.fixture
def client(tmp_path):
    return RemoteClient(tmp_path, PS1="ready> ", HISTFILE="/dev/null")


@pytest.fixture
def bash(client):
    with Screen(["bash", "--norc", "--noprofile", "-i"], client.environment) as screen:
        yield screen


def command_line(folder, program, *arguments):
    (folder / "program.py").write_text(program)
    return shlex.join([sys.executable, str(folder / "program.py"), *arguments])


def test_password_stays_hidden_after_each_ctrl_z(bash, tmp_path):
    bash.answer("ready> ", f"{command_line(tmp_path, PROGRAM, 'One')}\n")
    for _ in range(2):
        bash.answer("One: ", f"begun{CTRL_Z}")
        bash.answer("ready> ", "fg\n")
    bash.answer("One: ", "secret\n")

    bash.expect("['SECRET']")
    assert "secret" not in bash.text


def test_password_stays_hidden_after_a_time_in_the_background(bash, tmp_path):
    bash.answer("ready> ", f"set -b; {command_line(tmp_path, PROGRAM, 'One')} &\n")
    bash.answer("Stopped", "fg\n")
    bash.answer("One: ", CTRL_Z)
    bash.answer("ready> ", "bg\n")
    bash.answer("Stopped", "fg\n")
    bash.answer("One: ", "secrex\x7ft\r")

    bash.expect("['SECRET']")
    assert "secre" not in bash.text


def test_api_token_stays_hidden_after_ctrl_z(bash, client, tmp_path):
    login = command_line(tmp_path, client.program, "login", "http://127.0.0.1:1")
    bash.answer("ready> ", f"{login}\n")
    bash.answer("API token for", CTRL_Z)
    bash.answer("ready> ", "fg\n")
    bash.expect("API token for")

    assert not bash.echoes
    bash.answer(": ", CTRL_D)
    bash.expect("\nNo API token was given.")


@pytest.mark.parametrize("is_controlling", [True, False])
@pytest.mark.parametrize(
    ("pasted", "typed"),
    [
        ("a\n密b\n", ""),
        ("a\n密b", "\n"),
        ("a\r\n密b\r\n", ""),
        ("a\r\n", "密b\n"),
        ("a\n ", "密b\n"),
    ],
)
def test_pasted_lines_answer_two_prompts(client, is_controlling, pasted, typed):
    command = [*ASK, "One", "Two"]
    with Screen(command, client.environment, is_controlling=is_controlling) as screen:
        screen.answer("One: ", pasted)
        screen.answer("Two: ", typed)
        screen.expect("]\n")

        assert screen.text == "One: \nTwo: \n['A', '密B']\n"


def test_surplus_line_does_not_reach_the_shell(client):
    with Screen([*ASK, "One"], client.environment, is_controlling=False) as screen:
        screen.answer("One: ", "secret\nsecret\n")

        assert screen.finish() == 0
        assert screen.echoes
        assert not select.select([screen.device], [], [], 0)[0]


def test_what_was_shown_before_the_prompt_is_no_password(client):
    command = [sys.executable, "-c", f"import os; os.read(0, 1){PROGRAM}", "One"]
    with Screen(command, client.environment) as screen:
        screen.type("\nearly\n")
        screen.answer("One: ", "secret\n")

        screen.expect("['SECRET']")


@pytest.mark.parametrize(
    ("key", "error"), [(CTRL_C, "KeyboardInterrupt"), (CTRL_D, "EOFError")]
)
def test_ctrl_c_and_ctrl_d_end_the_line_and_restore_the_echo(client, key, error):
    command = [sys.executable, "-c", f"{PROGRAM}input()", "One"]
    with Screen(command, client.environment) as screen:
        screen.answer("One: ", key)

        screen.expect(f"\n{error}")
        assert screen.echoes


def test_ctrl_c_that_does_not_interrupt_the_read_ends_the_prompt(client):
    """With SIGINT blocked in the main thread, no system call there is interrupted."""
    block = (
        "import signal, threading\n"
        "threading.Thread(target=threading.Event().wait, daemon=True).start()\n"
        "signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])"
    )
    command = [sys.executable, "-c", block + PROGRAM, "One"]
    with Screen(command, client.environment) as screen:
        screen.answer("One: ", CTRL_C)

        screen.expect("KeyboardInterrupt")


def test_terminal_is_asked_although_the_streams_are_redirected(bash, tmp_path):
    line = command_line(tmp_path, PROGRAM, "One")
    bash.answer("ready> ", f"echo piped | {line} 2>/dev/null\n")
    bash.answer("One: ", "secret\n")

    bash.expect("['SECRET']")


def test_standard_input_is_read_without_any_terminal(client):
    done = subprocess.run(
        [*ASK, "One"],
        env=client.environment,
        input="piped\n",
        capture_output=True,
        text=True,
        start_new_session=True,
        check=True,
    )

    assert done.stdout == "['PIPED']\n"
