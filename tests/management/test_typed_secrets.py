"""A secret of one line that is read from `-` at a terminal gets a hidden prompt."""

import sys
from argparse import Namespace

import pytest

from clusters.core.errors import PanelError
from clusters.management.authentication import read_new_password
from clusters.management.channels import read_url
from clusters.management.destinations import read_file_option
from tests.management.conftest import FakeTerminal

ARGS = Namespace(passphrase_file="-", secret_key_file="-", url_file="-")


@pytest.fixture
def answer(monkeypatch):
    """Return a function that queues answers, and returns the list of prompts."""
    monkeypatch.setattr(sys, "stdin", FakeTerminal("shown\n"))

    def queue(*answers):
        prompts, typed = [], iter(answers)

        def getpass(prompt):
            prompts.append(prompt)
            return next(typed).decode()

        monkeypatch.setattr("clusters.management.terminal.local.getpass", getpass)
        return prompts

    return queue


@pytest.mark.parametrize(
    ("read", "expected"),
    [
        (lambda: read_file_option(ARGS, "passphrase"), ["Passphrase: "]),
        (lambda: read_file_option(ARGS, "secret_key", is_new=True), ["Secret key: "]),
        (lambda: read_url(ARGS), ["URL: "]),
        (
            lambda: read_new_password("bo", "-"),
            ["Password of bo: ", "Repeat the password: "],
        ),
    ],
)
def test_the_secret_is_asked_for(answer, read, expected):
    prompts = answer(b"hidden", b"hidden")

    assert (read(), prompts) == ("hidden", expected)


def test_a_mistyped_passphrase_writes_no_archive(answer, manage, tmp_path):
    answer(b"a long passphrase", b"a long passphrsae")

    done = manage("backup_panel", str(tmp_path / "a"), "--passphrase-file", "-")

    assert "The two passphrases differ." in done.err
    assert not list(tmp_path.iterdir())


def test_input_in_another_encoding_is_refused(answer):
    answer(b"gr\xfcn")

    with pytest.raises(PanelError, match="not valid utf-8"):
        read_file_option(ARGS, "passphrase")
