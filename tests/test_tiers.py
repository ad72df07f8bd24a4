"""Marks decide a test's tier, and a seed only decides its versions and hosts."""

import os
import re
import subprocess
import sys

import pytest

from tests import sampling, tiers
from tests.sampling import SEED_FILE, chosen
from tests.tiers import Tier

GRID = {
    f"test_one[{mode}-{line}]": [("mode", mode), ("line", line)]
    for mode in "abcde"
    for line in range(20)
}
FILE = """
def test_unmarked(): pass

@pytest.mark.extended
def test_extended(): pass

@pytest.mark.extended(unless=[{"mode": "a"}, {"mode": "b", "size": 3}])
@pytest.mark.parametrize("size", [1, 3])
@pytest.mark.parametrize("mode", "abc")
def test_listed(mode, size): pass

@pytest.mark.extended(unless=lambda case: case["size"] > 1)
@pytest.mark.parametrize("size", [1, 3])
def test_computed(size): pass

@pytest.mark.sampled(one_of=["line", "host"])
@pytest.mark.parametrize("host", range(2))
@pytest.mark.parametrize("line", range(4))
@pytest.mark.parametrize("mode", "abc")
def test_sampled(mode, line, host): pass

@pytest.mark.sampled(one_of=["line", "host"], each=lambda case: case["host"])
@pytest.mark.parametrize("line", range(4))
@pytest.mark.parametrize("host", "xy")
def test_each(host, line): pass

@pytest.mark.guarantee
@pytest.mark.sampled(one_of=["line"])
@pytest.mark.parametrize("line", range(4))
def test_guarantee(line): pass
"""
ALL_CASES = 1 + 1 + 6 + 2 + 24 + 8 + 4


@pytest.fixture
def collect(tmp_path, pytestconfig):
    """Return a function that collects a file with the plugins, and its output."""
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = guarantee")

    def run(tier, source=FILE, seed=7):
        (tmp_path / "test_file.py").write_text(f"import pytest\n{source}")
        return subprocess.run(
            [
                *(sys.executable, "-m", "pytest", "--collect-only", "-q"),
                *("-p", "tests.tiers", "-p", "tests.sampling"),
            ],
            env={
                **os.environ,
                "PYTHONPATH": str(pytestconfig.rootpath),
                "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",  # they dominate the run time
                "ETCDPANEL_SEED": str(seed),
                tiers.VARIABLE: tier,
            },
            cwd=tmp_path,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            check=False,
        ).stdout

    return run


def cases(output, test=r"\w+"):
    return re.findall(rf"::test_{test}\b\[?([^\]\n]*)", output)


def test_ci_runs_unmarked_tests_and_the_named_cases_of_extended_ones(collect):
    output = collect(Tier.CI)
    assert cases(output, "unmarked") == [""]
    assert cases(output, "extended") == []
    assert cases(output, "listed") == ["a-1", "a-3", "b-3"]
    assert cases(output, "computed") == ["3"]


@pytest.mark.parametrize("seed", range(3))
def test_no_seed_leaves_out_more_than_versions_and_hosts(collect, seed):
    output = collect(Tier.CI, seed=seed)
    assert sorted(case[0] for case in cases(output, "sampled")) == ["a", "b", "c"]
    assert sorted(case[0] for case in cases(output, "each")) == ["x", "y"]
    assert len(cases(output, "guarantee")) == 4


@pytest.mark.parametrize("tier", [Tier.ALL, ""], ids=["test-all", "plain pytest"])
def test_other_runs_leave_out_nothing(collect, tier):
    assert len(cases(collect(tier))) == ALL_CASES


@pytest.mark.parametrize(
    ("mark", "error"),
    [
        ('sampled(one_of=["mode"])', "only versions and hosts are sampled"),
        ('extended(unless=[{"mode": "a"}, {"mode": "renamed"}])', "no case matches"),
        ('extended(unless={"mdoe": "a"})', "the test has no parameter {'mdoe'}"),
        ('extended(unles={"mode": "a"})', "takes only `unless=`"),
        ('extended({"mode": "a"})', "takes only `unless=`"),
        ("quick", "belongs in `pytestmark`"),
    ],
)
def test_a_mark_that_would_hide_a_feature_is_refused(collect, mark, error):
    source = f"@pytest.mark.{mark}\n@pytest.mark.parametrize('mode', 'ab')\n"
    assert error in collect(Tier.CI, source + "def test_modes(mode): pass")


@pytest.mark.parametrize(
    ("text", "is_quick"),
    [
        ("pytestmark = pytest.mark.quick", True),
        ("pytestmark = [\n    pytest.mark.django_db,\n    pytest.mark.quick,\n]", True),
        ("pytestmark = pytest.mark.django_db\n\n\n@pytest.mark.quick", False),
        ("", False),
    ],
)
def test_a_whole_file_is_quick_or_not(tmp_path, text, is_quick):
    file = tmp_path / "test_file.py"
    file.write_text(f"import pytest\n\n{text}\n")
    assert tiers.is_quick_file(file) is is_quick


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


def test_the_seed_comes_from_its_file_unless_the_variable_is_set(monkeypatch):
    monkeypatch.delenv("ETCDPANEL_SEED", raising=False)
    assert sampling.seed() == int(SEED_FILE.read_text())
    monkeypatch.setenv("ETCDPANEL_SEED", "0")
    assert sampling.seed() == 0
