"""Every state and step has a label, so a new one fails here and not on a page."""

from datetime import UTC, datetime, timedelta

import pytest

from clusters.core.findings import FindingLevel
from clusters.core.health import ClusterState, MemberStatus
from clusters.core.meeting import StoreProtocol
from clusters.core.operations import OPERATIONS
from clusters.core.plan import StepKind
from clusters.core.releases import ADVISORIES
from clusters.core.spec import BootstrapMode, HostKind, Role
from clusters.models.discovery_token import TokenState
from clusters.models.operation import OperationKind, OperationState, Via
from clusters.models.step import StepState
from clusters.queries.exports import FORMATS
from clusters.queries.operations import PAUSED
from clusters.queries.tokens import EXPIRED
from clusters.web import tags, timeline, words


@pytest.mark.parametrize(
    ("table", "states"),
    [
        (words.CLUSTER, [*ClusterState, "read-only"]),
        (words.MEMBER, MemberStatus),
        (words.STEP, StepState),
        (words.CHECK, FindingLevel),
        (words.HOST, HostKind),
        (words.ROLE, Role),
        (OPERATIONS, OperationKind),
        (words.STEP_TITLES, StepKind),
        (words.INTERFACES, Via),
        (words.MODE_TITLES, BootstrapMode),
        (words.MODE_SENTENCES, BootstrapMode),
        (words.PROTOCOL_SENTENCES, StoreProtocol),
        (timeline._PHASES, StepKind),
    ],
)
def test_every_state_has_a_label(table, states):
    assert set(table) == {str(state) for state in states}


def test_every_export_format_has_a_title_and_description():
    assert set(words.EXPORT_TITLES) == set(words.EXPORT_SENTENCES) == set(FORMATS)


def test_every_operation_state_including_paused_has_a_label():
    assert set(words.OPERATION) == {*OperationState.values, PAUSED}


def test_every_token_state_including_expired_has_a_label():
    assert set(words.TOKEN) == {*TokenState.values, EXPIRED}


def test_every_advisory_has_a_short_label():
    assert {advisory.code for advisory in ADVISORIES} <= set(words.ADVISORIES)


def test_unknown_value_falls_back_to_its_name():
    assert words.get_style(words.STEP, "very_new").word == "very new"
    assert (
        words.format_title(words.STEP_TITLES, "move_member", "etcd1")
        == "move member etcd1"
    )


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
    order = [*timeline._by_title(timeline._PHASES, timeline._title)]
    assert order.index("Discovery") < order.index("Members") < order.index("Quorum")
