"""The command line stays compatible with scripts written for earlier releases."""

import copy
import io
import signal

import pytest
from django.core.management import load_command_class

from tests.promises.flags import command_line, find_breaking_changes
from tests.promises.intended import unintended
from tests.promises.stored import read_recording, recordings

CODES = read_recording("command-line-e5bb1ff")["exit_codes"]


@pytest.mark.parametrize("recording", recordings("command-line"))
def test_command_line_has_no_breaking_changes(recording):
    then, today = read_recording(recording), command_line()
    assert unintended(find_breaking_changes(then["commands"], today["commands"])) == []
    assert then["exit_codes"].items() <= today["exit_codes"].items()


# Exit codes, each produced by one command


def test_exit_code_for_success(manage, db):
    assert manage("list_stores").code == CODES["done"]


def test_exit_code_for_bad_input_and_not_found(manage, create):
    assert create("--size", "4").code == CODES["bad_input"]
    assert manage("show_cluster", "nix").code == CODES["bad_input"]


def test_exit_code_for_an_unknown_flag():
    command = load_command_class("clusters", "create_cluster")

    with pytest.raises(SystemExit) as ended:
        command.run_from_argv(["manage.py", "create_cluster", "--no-such-flag"])

    assert ended.value.code == CODES["bad_input"]


def test_exit_code_for_a_failure(create, worker, world):
    world.add_volume("a-etcd1-data")  # a foreign volume

    assert create("--wait").code == CODES["failed"]


def test_exit_code_for_a_conflict(create):
    assert create().code == CODES["done"]
    assert create().code == CODES["conflict"]


def test_exit_code_for_a_timeout(create):
    done = create("--wait", "--timeout", "0.1")

    assert done.code == CODES["timed_out"]


def test_exit_code_for_an_interrupt(create, worker):
    class Impatient(io.StringIO):
        """Stream that raises SIGINT on write."""

        def write(self, text):
            signal.raise_signal(signal.SIGINT)
            return super().write(text)

    assert create("--wait", on=Impatient).code == CODES["interrupted"]


# Tests of the comparison itself

SMALL = {
    "saw": {
        "place 1": {"nargs": None, "choices": None, "required": True},
        "--kind": {"nargs": None, "choices": ["fine", "rough"], "required": False},
    },
}
for _flag in SMALL["saw"].values():
    _flag |= {"action": "Store", "dest": "x", "type": "str", "default": None}


@pytest.fixture
def today():
    return copy.deepcopy(SMALL)


def test_additions_are_not_breaking(today):
    today["file"] = today["saw"]
    today["saw"]["--new"] = {**today["saw"]["--kind"]}
    today["saw"]["--kind"]["choices"] = ["fine", "finer", "rough"]

    assert find_breaking_changes(SMALL, today) == []


def test_removed_command_is_reported():
    assert find_breaking_changes(SMALL, {}) == ["saw: gone"]


def test_removed_and_newly_required_flags_are_reported(today):
    today["saw"]["--sort"] = today["saw"].pop("--kind") | {"required": True}

    assert find_breaking_changes(SMALL, today) == [
        "saw --sort: needed now",
        "saw --kind: gone",
    ]


def test_changed_argument_parsing_is_reported(today):
    today["saw"]["place 1"] |= {"nargs": "+", "choices": ["a"]}
    today["saw"]["--kind"] |= {"choices": ["fine"], "required": True, "type": "int"}

    assert find_breaking_changes(SMALL, today) == [
        "saw place 1: nargs +, was None",
        "saw place 1: only ['a'], was any",
        "saw --kind: type int, was str",
        "saw --kind: needed now",
        "saw --kind: choice rough gone",
    ]
