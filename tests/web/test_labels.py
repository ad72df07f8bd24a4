"""Every state and step has a label, so a new one fails here and not on a page."""

import re
from datetime import UTC, datetime, timedelta

import pytest

from clusters.core.discovery_config import StoreProtocol
from clusters.core.etcd.releases import ADVISORIES
from clusters.core.health.status import ClusterState, MemberStatus
from clusters.core.operations.kinds import select_kinds
from clusters.core.plan import StepKind
from clusters.core.plan.step_rules import STEPS
from clusters.core.preflight import PreflightLevel
from clusters.core.spec import BootstrapMode, HostKind, Role
from clusters.models.discovery_token import TokenState
from clusters.models.operation import OperationKind, OperationState, Via
from clusters.models.step import StepState
from clusters.queries.discovery.tokens import EXPIRED
from clusters.queries.exports import FORMATS
from clusters.queries.operations.progress import PAUSED
from clusters.queries.step_titles import format_step
from clusters.web import labels, tags, timeline
from tests.test_translations import ROOT, collected


@pytest.mark.parametrize(
    ("table", "states"),
    [
        (labels.CLUSTER, [*ClusterState, "read-only", "split"]),
        (labels.MEMBER, MemberStatus),
        (labels.STEP, StepState),
        (labels.CHECK, PreflightLevel),
        (labels.HOST, HostKind),
        (labels.ROLE, Role),
        (select_kinds(bool), OperationKind),
        (STEPS, StepKind),
        (labels.INTERFACES, Via),
        (labels.MODE_TITLES, BootstrapMode),
        (labels.MODE_SENTENCES, BootstrapMode),
        (labels.PROTOCOL_SENTENCES, StoreProtocol),
    ],
)
def test_every_state_has_a_label(table, states):
    assert set(table) == {str(state) for state in states}


def test_every_export_format_has_a_title_and_description():
    formats = {*FORMATS, "definition"}
    assert set(labels.EXPORT_TITLES) == set(labels.EXPORT_SENTENCES) == formats


def test_every_operation_state_including_paused_has_a_label():
    assert set(labels.OPERATION) == {*OperationState.values, PAUSED, "incomplete"}


def test_every_token_state_including_expired_has_a_label():
    assert set(labels.TOKEN) == {*TokenState.values, EXPIRED}


def test_every_advisory_has_a_short_label():
    assert {advisory.code for advisory in ADVISORIES} <= set(labels.ADVISORIES)


def test_every_documented_warning_has_a_checkbox_label():
    page = (ROOT / "docs/reference/error-codes.md").read_text(encoding="utf-8")
    table = page.partition("## Warnings to accept")[2].partition("\n## ")[0]
    cells = " ".join(re.findall(r"^\| (`[^|]+)\| (?!Advisory)", table, re.MULTILINE))
    codes = set(re.findall(r"`(\w+)`", cells))
    assert "size_even" in codes
    assert codes <= set(labels.WARNINGS)


def test_no_message_asks_to_accept_a_code():
    """Pages have a checkbox and no codes; commands print the flag themselves."""
    asks = re.compile(r"[Aa]ccept “(\w+_\w+|\{code\})”")
    assert [words for _, words in collected() if asks.search(words)] == []


def test_unknown_value_falls_back_to_its_name():
    assert labels.get_style(labels.STEP, "very_new").word == "very new"
    assert format_step("polish_member", "etcd1") == "polish member etcd1"


@pytest.mark.parametrize(
    ("seconds", "words"),
    [
        (-3, "0 s ago"),
        (59, "59 s ago"),
        (61, "1 min ago"),
        (3700, "1 h ago"),
        (200_000, "2 d ago"),
    ],
)
def test_an_age_is_one_number_and_its_unit(seconds, words):
    assert tags.format_age(timedelta(seconds=seconds)) == words


@pytest.mark.parametrize(
    ("seconds", "words"),
    [
        (0.04, "0.0 s"),
        (9.96, "10.0 s"),
        (61, "1 min 1 s"),
        (7200, "2 h"),
        (7260, "2 h 1 min"),
        (277_500, "3 d 5 h"),
    ],
)
def test_a_duration_is_exact_while_it_is_short(seconds, words):
    assert tags.format_exact_duration(seconds) == words


def test_the_time_of_a_line_has_milliseconds():
    moment = datetime(2026, 1, 2, 3, 4, 5, 6789, tzinfo=UTC)
    assert tags.clock(moment) == "03:04:05.006"
    assert tags.clock(None) == ""


def test_each_phase_appears_once_per_plan():
    """Pages identify phases by their titles."""
    for steps in (StepKind, [*StepKind] * 2):
        titles = timeline._by_title(steps, timeline._title)
        assert sum(map(len, titles.values())) == len([*steps])
    order = [*timeline._by_title(STEPS, timeline._title)]
    assert order.index("Discovery") < order.index("Members") < order.index("Quorum")
