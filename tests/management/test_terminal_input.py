"""At a real terminal: the locale's encoding, and secrets that are read from `-`."""

import shutil
import subprocess
import sys

import pytest

from tests.support.commands.screen import CTRL_D, Screen
from tests.up.remote_client import RemoteClient

# Prints the value of an expression, with the streams of a command.
PROGRAM = """
import sys
from clusters.management.terminal.local import LocalTerminal
from etcdpanel.pipes import run_with_streams
terminal = LocalTerminal()
sys.exit(run_with_streams(lambda: print(eval(sys.argv[1]))))
"""
HELP = [sys.executable, "-m", "etcdpanel", "--help"]
LATIN, CHINESE = "de_DE.ISO-8859-1", "zh_CN.GBK"


@pytest.fixture(scope="module")
def locales(tmp_path_factory):
    """Build the C locale with two other encodings, which is much faster than theirs."""
    folder = tmp_path_factory.mktemp("locales")
    for name in (LATIN, CHINESE) if shutil.which("localedef") else ():
        command = ["localedef", "-c", "-i", "POSIX", "-f", name.partition(".")[2]]
        subprocess.run([*command, folder / name], capture_output=True, check=False)
    if not (folder / CHINESE / "LC_CTYPE").exists():
        pytest.skip("needs localedef, and Debian's package locales")
    return str(folder)


@pytest.fixture
def environment(tmp_path):
    return RemoteClient(tmp_path).environment


def evaluating(expression, environment):
    return Screen([sys.executable, "-c", PROGRAM, expression], environment)


def test_the_help_is_in_the_locales_encoding_only_at_a_terminal(environment, locales):
    environment |= {"LOCPATH": locales, "LC_ALL": CHINESE}

    piped = subprocess.run(HELP, env=environment, capture_output=True, check=True)
    with Screen(HELP, environment, encoding="gbk") as screen:
        screen.expect("集群")

    assert "集群" in piped.stdout.decode()


@pytest.mark.parametrize(
    ("locale", "encoding"), [(LATIN, "latin-1"), ("C", "utf-8"), ("xx_XX.GBK", "utf-8")]
)
def test_prompts_and_answers_are_in_the_locales_encoding(
    environment, locales, locale, encoding
):
    environment |= {"LOCPATH": locales, "LC_ALL": locale}
    expression = (
        r"ascii([terminal.read_password('f\xfcr: '), print('n\xe4chste \u4e00'),"
        " terminal.read_line(), *terminal.read_file('-', 99)])"
    )
    command = [sys.executable, "-c", PROGRAM, expression]
    with Screen(command, environment, encoding=encoding) as screen:
        screen.answer("für: ", "grün\n")
        screen.answer("nächste " + ("\\u4e00" if locale == LATIN else "一"), "öl\n")
        screen.answer("Ctrl-D: ", f"ß\n{CTRL_D}")

        screen.expect(ascii(["grün", None, "öl\n", "ß\n".encode()]))


def test_a_key_that_is_pasted_as_a_file_is_hidden(environment):
    key = "-----BEGIN KEY-----\n" + "s3cret\n" * 50 + "\n-----END KEY-----\n"
    expression = f"b''.join(terminal.read_file('-', 9999)) == {key.encode()!r}"
    with evaluating(expression, environment) as screen:
        screen.answer("The input is not shown.", key + CTRL_D)

        screen.expect("True")
        assert "s3cret" not in screen.text
        assert screen.echoes
