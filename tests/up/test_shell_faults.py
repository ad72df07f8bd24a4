"""Commands with a full or closed standard stream, or an argument that is not UTF-8."""

import io
import json
import os
import subprocess
import sys

import pytest
from django.core.management import call_command

from etcdpanel import command, management_utility
from etcdpanel.remote import forwarding
from tests.up.remote_client import RemoteClient

pytestmark = pytest.mark.quick
INVALID = "The argument 'a\\xff' is not valid UTF-8."


@pytest.fixture
def shell(tmp_path):
    """Return a function that runs a line of the client: (exit code, stdout, stderr)."""
    client = RemoteClient(tmp_path, ETCDPANEL_URL="http://127.0.0.1:1")

    def run(line, **variables):
        done = subprocess.run(
            [
                "/bin/sh",
                "-c",
                f'"$@" {line}',
                "-",
                sys.executable,
                "-c",
                client.program,
            ],
            env=client.environment | variables,
            capture_output=True,
            text=True,
            check=False,
        )
        return done.returncode, done.stdout, done.stderr

    return run


@pytest.mark.parametrize("unbuffered", ["", "1"])
@pytest.mark.parametrize("line", ["help", "logout"])  # `logout` ignores a failed write
def test_full_output_is_reported_in_one_line(shell, line, unbuffered):
    error = "Cannot write the output: No space left on device. Any changes remain.\n"
    assert shell(f"{line} >/dev/full", PYTHONUNBUFFERED=unbuffered) == (1, "", error)


def test_closed_streams_count_as_empty(shell):
    code, _, error = shell("login http://127.0.0.1:1 <&-")
    assert (code, error.splitlines()[0]) == (2, "No API token was given.")
    assert shell("help >&-") == (0, "", "")
    assert shell("login 2>&-") == (2, "", "")


def test_invalid_argument_is_not_sent_to_a_remote_panel(shell):
    line = r"""show-cluster "$(printf 'a\377')" """
    assert shell(line, ETCDPANEL_TOKEN="token") == (2, "", f"{INVALID}\n")
    code, out, _ = shell(f"{line} --json", ETCDPANEL_TOKEN="token")
    assert (code, json.loads(out)["detail"]) == (2, INVALID)


@pytest.mark.django_db
def test_local_argument_must_be_text_unless_it_names_a_file(
    monkeypatch, capsys, tmp_path
):
    def run(*arguments):
        monkeypatch.setattr(sys, "argv", ["etcdpanel", *arguments])
        return command.main()

    # Leave the streams, the garbage collector and the connection of the tests alone.
    monkeypatch.setattr(command, "run_with_streams", lambda run: run())
    monkeypatch.setattr(management_utility, "execute", call_quietly)
    monkeypatch.setattr(forwarding, "forward", lambda *_: pytest.fail("forwarded"))
    monkeypatch.delenv("ETCDPANEL_URL", raising=False)
    monkeypatch.setenv("ETCDPANEL_HOME", str(tmp_path))
    folder = tmp_path / os.fsdecode(b"a\xff")

    assert run("show_cluster", folder.name) == 2
    assert capsys.readouterr().err == f"{INVALID}\n"
    assert run("export_prometheus", "--to", str(folder)) == 0
    assert (folder / "prometheus.yml").exists()


def call_quietly(argv):
    call_command(*argv[1:], stdout=io.StringIO())
    return 0
