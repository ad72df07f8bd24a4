"""Only quarantined tests are retried; they must then pass twice alone."""

from collections import Counter
from xml.etree import ElementTree as ET

import pytest

from tests import quarantine
from tests.run import process
from tests.run.process import COUNTED, Result, run_suite
from tests.run.retries import MAX_FAILURES_TO_RETRY, MAX_FLAKY, retry_quarantined
from tests.run.suites import Suite
from tests.run.summary import is_green, lines

TESTS = """
import os
from pathlib import Path

import pytest

HERE = Path(__file__).parent

def test_that_passes():
    pass

@pytest.mark.parametrize("failures", (1, 2))
def test_that_fails_so_often(failures):
    homes = HERE / f"homes-{failures}"
    with homes.open("a") as file:
        file.write(os.environ["ETCDPANEL_HOME"] + "\\n")
    assert len(homes.read_text().splitlines()) > failures
"""
ONE = Suite(name="one", paths=())


@pytest.fixture(autouse=True)
def _quarantined(monkeypatch):
    names = [*broken(20).broken, "test_one.py::test_that_fails_so_often"]
    monkeypatch.setattr(quarantine, "QUARANTINE", dict.fromkeys(names, "a reason"))


def test_a_failure_outside_the_quarantine_is_final(tmp_path):
    result = broken(2)
    del quarantine.QUARANTINE[result.broken[0]]
    assert set(retried_tests(tmp_path, result)) == {result.broken[1]}
    assert result.failed == [result.broken[0]]
    assert not is_green([result])


def test_a_guarantee_cannot_be_quarantined(request):
    quarantine.QUARANTINE[request.node.nodeid] = "a reason"
    quarantine.pytest_itemcollected(request.node)
    request.node.add_marker("guarantee")
    with pytest.raises(pytest.UsageError, match="tests a guarantee"):
        quarantine.pytest_itemcollected(request.node)


def test_failed_test_is_retried_alone_in_a_fresh_home(tmp_path, capfd, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")  # for speed
    monkeypatch.setattr(process, "ROOT", tmp_path)
    suite = Suite(name="of one", paths=("test_one.py",))
    (tmp_path / "test_one.py").write_text(TESTS)
    result = run_suite(suite, tmp_path / "once")
    assert (result.is_good, result.code, result.counts["tests"]) == (False, 1, 3)
    retry_quarantined([result], tmp_path)
    (flaky,), (failed,) = result.flaky, result.failed
    assert flaky.endswith("test_that_fails_so_often[1]")
    assert failed.endswith("test_that_fails_so_often[2]")
    assert not result.is_good
    homes = (tmp_path / "homes-1").read_text().splitlines()
    assert len(set(homes)) == len(homes) == 3
    assert f"=== of one, alone: {flaky}: passed" in capfd.readouterr().out


def broken(number, **how):
    """Build the result of a 20-test suite with `number` failures."""
    names = tuple(f"tests/test_one.py::test_{n}" for n in range(number))
    counts = dict.fromkeys(COUNTED, 0) | {"tests": 20, "failures": number}
    return Result(suite=ONE, code=1, counts=counts, broken=names, **how)


def retried_tests(tmp_path, *results, code=0, **counts):
    """Retry with a fake runner that gives this outcome; return the tests run."""
    counts = dict.fromkeys(COUNTED, 0) | {"tests": 1, **counts}
    retried = []

    def run(suite, home, test):
        retried.append(test)
        return Result(suite=suite, code=code, counts=counts)

    retry_quarantined(results, tmp_path, run)
    return retried


def test_few_flaky_tests_are_tolerated_and_listed_last(tmp_path):
    results = [broken(1), broken(MAX_FLAKY - 1)]
    assert len(retried_tests(tmp_path, *results)) == 2 * MAX_FLAKY
    assert is_green(results)
    summary = list(lines(results, 1))
    assert "37 passed, 0 failed, 0 skipped" in summary
    names = [test for result in results for test in result.broken]
    assert summary[-MAX_FLAKY:] == [f"  {name}" for name in names]


def test_too_many_flaky_tests_fail_the_run(tmp_path):
    results = [broken(1), broken(MAX_FLAKY)]
    retried_tests(tmp_path, *results)
    assert not is_green(results)
    assert any("more than 3: FAILED" in line for line in lines(results, 1))


@pytest.mark.parametrize("end", [{"code": 1}, {"skipped": 1}, {"tests": 0}])
def test_failed_retry_fails_the_run(tmp_path, end):
    results = [broken(1)]
    assert len(retried_tests(tmp_path, *results, **end)) == 1
    assert not is_green(results)
    assert list(lines(results, 1))[-1] == f"  {results[0].broken[0]}"


def test_run_with_many_failures_is_not_retried(tmp_path):
    results = [broken(MAX_FAILURES_TO_RETRY + 1)]
    assert retried_tests(tmp_path, *results) == []
    assert not is_green(results)


@pytest.mark.parametrize("code", [2, 3, 4, 5, -9])
def test_aborted_suite_fails_the_run(tmp_path, code):
    result = broken(1)
    result.code = code
    retried_tests(tmp_path, result)
    assert not is_green([result])


def test_skip_fails_in_ci_except_on_the_bare_machine(monkeypatch):
    counts = dict.fromkeys(COUNTED, 0) | {"tests": 2, "skipped": 1}
    here = Result(suite=ONE, code=0, counts=counts)
    bare = Suite(name="bare", paths=(), on_bare_machine=True)
    there = Result(suite=bare, code=0, counts=counts)
    monkeypatch.delenv("CI", raising=False)
    assert is_green([here, there])
    monkeypatch.setenv("CI", "true")
    assert not is_green([here])
    assert is_green([there])


def test_skips_are_grouped_by_install_command():
    up = "get it with: tests/testbed/up"
    reasons = {f"no etcd 3.7; {up} etcd": 300, f"no etcd 3.5; {up} etcd": 2, "why": 1}
    result = Result(suite=ONE, code=0, left_out=Counter(reasons))
    assert list(lines([result], 1))[-3:] == [
        "\nHere 303 tests were left out; what gets them:",
        "    302  tests/testbed/up etcd",
        "      1  why",
    ]


def test_skipped_file_reports_its_reason():
    inside = ("tests/test_one.py", 3, "Skipped: no etcd; get it with: up etcd")
    skip = ET.Element("skipped", message="collection skipped")
    skip.text = repr(inside)
    assert process._reason(skip) == inside[2]
