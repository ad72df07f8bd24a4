"""Test sampling covers every parameter value and is reproducible by seed."""

import os
import re
import subprocess
import sys

import pytest

from tests import sampling, slow_files
from tests.sampling import SEED_FILE, chosen

GRID = {
    f"test_one[{mode}-{line}]": [("mode", mode), ("line", line)]
    for mode in "abcde"
    for line in range(20)
}
FILE = """
import pytest

@pytest.mark.sampled
@pytest.mark.parametrize("line", range(20))
@pytest.mark.parametrize("mode", "abcde")
def test_of_the_grid(mode, line):
    pass

@pytest.mark.sampled(rows=(), least=3)
@pytest.mark.parametrize("file", range(50))
def test_of_files(file):
    pass

@pytest.mark.sampled(one_of=["host"])
@pytest.mark.parametrize("host", range(4))
@pytest.mark.parametrize("line", range(5))
@pytest.mark.parametrize("mode", "ab")
def test_of_pairs(mode, line, host):
    pass

@pytest.mark.sampled(rows=[("mode", "line"), lambda test: test["host"] % 2])
@pytest.mark.parametrize("host", range(4))
@pytest.mark.parametrize("line", range(2))
@pytest.mark.parametrize("mode", "a")
def test_of_what_is_made_of_them(mode, line, host):
    pass

@pytest.mark.parametrize("number", range(4))
def test_that_is_always_run(number):
    pass
"""
SLOW_FILE = """
import pytest

def test_a_page_is_shown():
    pass

def test_a_key_is_restored():
    pass

@pytest.mark.guarantee
def test_a_guarantee():
    pass

@pytest.mark.siblings(one_in=1)
def test_an_exempt_one():
    pass
"""
FAMILIES = """
import pytest

pytestmark = pytest.mark.siblings

@pytest.mark.parametrize("number", range(2))
def test_a(number):
    pass

@pytest.mark.parametrize("number", range(2))
def test_b(number):
    pass

def test_c():
    pass

@pytest.mark.siblings(one_in=2)
class TestOthers:
    def test_d(self):
        pass

    def test_e(self):
        pass

    def test_f(self):
        pass
"""


@pytest.mark.parametrize("seed", range(20))
def test_every_row_comes_at_least_once(seed):
    taken = chosen(GRID, seed)
    assert {row for name in taken for row in GRID[name]} == {
        row for rows in GRID.values() for row in rows
    }
    assert 20 <= len(taken) < 25


def test_sample_depends_only_on_the_seed():
    assert chosen(GRID, 1) == chosen(dict(reversed(GRID.items())), 1)
    assert chosen(GRID, 1) != chosen(GRID, 2)


@pytest.mark.parametrize("seed", range(20))
def test_a_new_test_changes_nothing_outside_its_rows(seed):
    new = {"test_one[f-0]": [("mode", "f"), ("line", 0)]}
    before, after = chosen(GRID, seed), chosen(GRID | new, seed)
    assert new.keys() <= after
    assert all(("line", 0) in GRID[name] for name in before - after)
    assert after - new.keys() <= before


def test_least_sets_the_minimum_sample_size():
    assert len(chosen(GRID, 1, least=40)) == 40
    assert chosen(GRID, 1, least=1000) == GRID.keys()
    assert chosen(GRID, 1) < chosen(GRID, 1, least=40)


@pytest.fixture
def run(tmp_path, pytestconfig):
    """Run FILE with the plugin; return the outcome counts and the output."""
    (tmp_path / "test_grid.py").write_text(FILE)
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = guarantee")

    def run(*names, **environment):
        clean = {k: v for k, v in os.environ.items() if k != "ETCDPANEL_TEST_ALL"}
        done = subprocess.run(
            [
                *(sys.executable, "-m", "pytest", "-p", "tests.sampling"),
                *("-p", "no:cacheprovider", "-q"),
                *names,
            ],
            env={
                **clean,
                "PYTHONPATH": str(pytestconfig.rootpath),
                "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",  # they dominate the run time
                "ETCDPANEL_SEED": "7",
                "ETCDPANEL_TEST_SAMPLE": "yes",
                **environment,
            },
            cwd=tmp_path,
            text=True,
            capture_output=True,
            check=False,
        )
        assert done.returncode == 0, done.stdout + done.stderr
        numbers = re.findall(r"(\d+) (passed|deselected)", done.stdout)
        return {word: int(number) for number, word in numbers}, done.stdout

    return run


def test_unchosen_tests_are_deselected_and_the_seed_is_printed(run):
    numbers, output = run()
    assert sum(numbers.values()) == 100 + 50 + 40 + 8 + 4
    assert 20 + 3 + 10 + 2 + 4 <= numbers["passed"] < 25 + 3 + 10 + 4 + 4
    assert f"{numbers['passed'] - 4} of 198 sampled tests were chosen" in output
    assert "ETCDPANEL_SEED=7 takes the same" in output


def test_full_run_disables_sampling(run):
    assert run(ETCDPANEL_TEST_ALL="yes")[0] == {"passed": 202}


def test_plain_pytest_runs_the_whole_file(run):
    assert run("test_grid.py", ETCDPANEL_TEST_SAMPLE="")[0] == {"passed": 202}


def test_tests_of_guarantees_are_never_left_out(run, tmp_path):
    marks = "pytestmark = [pytest.mark.guarantee, pytest.mark.siblings]"
    (tmp_path / "test_grid.py").write_text(FILE + marks)
    assert run()[0] == {"passed": 202}


def test_the_seed_comes_from_its_file_unless_the_variable_is_set(monkeypatch):
    monkeypatch.delenv("ETCDPANEL_SEED", raising=False)
    assert sampling.seed() == int(SEED_FILE.read_text())
    monkeypatch.setenv("ETCDPANEL_SEED", "0")
    assert sampling.seed() == 0


@pytest.fixture
def families(tmp_path, run):
    """Run FAMILIES and return the names of the tests that ran."""
    (tmp_path / "test_families.py").write_text(FAMILIES)

    def run_families(**environment):
        _, output = run("test_families.py", "-vv", **environment)
        return {name.partition("[")[0] for name in re.findall(r"::(test_\S+)", output)}

    return run_families


def test_fraction_of_each_sibling_group_is_run(families):
    taken = [families(ETCDPANEL_SEED=str(seed)) for seed in range(8)]
    assert {len(names & {"test_a", "test_b", "test_c"}) for names in taken} == {1}
    assert {len(names & {"test_d", "test_e", "test_f"}) for names in taken} == {2}
    assert set().union(*taken) == {f"test_{letter}" for letter in "abcdef"}


def test_some_slow_files_are_run_and_every_data_safety_test(tmp_path, run):
    files = next(group for group in slow_files.GROUPS if len(group) == 6)
    for file in files:
        (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / file).write_text(SLOW_FILE)
    assert run(*files)[0] == {"passed": 2 + 6 * 3, "deselected": 4}
    assert run(*files, ETCDPANEL_TEST_ALL="yes")[0] == {"passed": 6 * 4}


def test_all_siblings_run_without_sampling(families):
    assert len(families(ETCDPANEL_TEST_SAMPLE="")) == 6
    assert len(families(ETCDPANEL_TEST_ALL="yes")) == 6
