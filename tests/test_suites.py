"""Every test file is in one suite, and `make test` sees no test dependencies."""

import re
import shutil
from collections import Counter

import pytest

from tests import dependencies
from tests.run import required
from tests.run.bare import bare_environment
from tests.run.suites import ROOT, SUITES, Suite, choose_next, select_suites
from tests.tiers import Tier, current_tier, function_id

pytestmark = pytest.mark.quick


def files_of(tier, *subjects):
    suites = select_suites(tier, subjects)
    return [file for suite in suites if not suite.on_postgres for file in suite.paths]


def test_every_test_file_is_in_one_suite_of_make_test_or_of_make_test_ci():
    files = Counter(str(f.relative_to(ROOT)) for f in ROOT.glob("tests/**/test_*.py"))
    assert Counter(files_of(Tier.QUICK) + files_of(Tier.CI)) == files
    assert Counter(files_of(Tier.ALL)) == files


@pytest.mark.parametrize("suite", SUITES, ids=lambda suite: suite.name)
def test_suite_paths_exist(suite):
    assert [path for path in suite.paths if not (ROOT / path).exists()] == []


def test_one_in_process_suite_runs_beside_the_others():
    first, second = (Suite(name, (), in_process=True) for name in ("first", "second"))
    real = Suite("real", ())
    assert choose_next([real, first, second], []) == first
    assert choose_next([second, real], [first]) == real
    assert choose_next([second], [first, real]) == second


def test_a_subject_is_a_suite_or_part_of_a_path():
    assert files_of(Tier.QUICK, "static") == ["tests/test_static_checks.py"]
    assert {
        "tests/engine/rollouts/test_rollouts.py",
        "tests/scenarios/members/test_rollouts.py",
    } <= set(files_of(Tier.ALL, "rollouts"))


@pytest.mark.parametrize("path", [required.SAFETY_TESTS, required.FEATURE_TESTS])
def test_required_tests_exist(path):
    """A run notices this too, but only at its end."""
    tests = [function_id(test).split("::") for test in required.read_list(path)]
    sources = {file: (ROOT / file).read_text() for file, *_ in tests}
    assert tests
    assert [t for t in tests if f"def {t[-1]}(" not in sources[t[0]]] == []


def test_each_feature_in_the_readme_has_a_required_test():
    features = (ROOT / "README.md").read_text().split("## Features")[1].split("## ")[0]
    text = re.sub(r"\[|\]\(.*?\)", "", features)  # without links
    beginnings = [" ".join(line.split()[:3]) for line in re.findall(r"\n- (.*)", text)]
    listed = required.FEATURE_TESTS.read_text()
    assert beginnings
    assert [words for words in beginnings if f"\n# {words}" not in listed] == []


def test_only_the_tests_of_make_test_have_a_short_timeout(request):
    timeouts = [mark.args for mark in request.node.iter_markers("timeout")]
    assert timeouts == ([(60,)] if current_tier() is Tier.QUICK else [])


def test_bare_machine_has_make_but_no_dependencies(tmp_path, monkeypatch):
    environment = bare_environment(tmp_path)
    for name in ("CI", "ETCDPANEL_TEST_REDIS_URL", "ETCDPANEL_TEST_POSTGRES_URL"):
        assert name not in environment
        monkeypatch.delenv(name, raising=False)
    for name, value in environment.items():
        monkeypatch.setenv(name, value)
    assert all(shutil.which(name) for name in ("make", "sh"))
    for name in ("docker", "etcd", "redis-server", "postgres", "chromium", "dnsmasq"):
        assert shutil.which(name) is None
    for part in (
        dependencies.postgres_url,
        dependencies.redis_url,
        dependencies.chromium,
    ):
        with pytest.raises(pytest.skip.Exception, match="get it with"):
            part()
