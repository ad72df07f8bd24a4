"""Past times are read as people type them, and never guessed."""

from datetime import UTC, datetime

import pytest

from clusters.core.errors import SpecError
from clusters.queries.past_times import parse_past_time

pytestmark = pytest.mark.quick

NOW = datetime(2030, 1, 31, 18, 0, tzinfo=UTC)


@pytest.mark.parametrize(
    ("text", "zone", "expected"),
    [
        ("2030-01-31T14:05:30Z", "", "31 14:05:30"),
        ("2030-01-31t14:05:30.250z", "", "31 14:05:30"),
        (" 2030-01-30 14:05 utc ", "UTC+8", "30 14:05:00"),
        ("2030-01-31 14:05:30 UTC+8", "", "31 06:05:30"),
        ("9:05-0330", "", "31 12:35:00"),
        ("14：05Z", "", "31 14:05:00"),  # noqa: RUF001 (as a Chinese keyboard types it)
        ("01:30", "UTC+8", "31 17:30:00"),  # already 1 February there
        ("10m ago", "", "31 17:50:00"),
        ("1 hour 30 minutes AGO", "", "31 16:30:00"),
        ("-90s", "", "31 17:58:30"),
    ],
)
def test_a_time_is_parsed(text, zone, expected):
    assert f"{parse_past_time('at', text, NOW, zone):%d %H:%M:%S}" == expected


@pytest.mark.parametrize(
    ("text", "code"),
    [
        ("14:05", "time_without_zone"),
        ("2030-01-31T14:05:30", "time_without_zone"),
        ("18:01Z", "time_in_future"),
        *(
            (text, "time_invalid")
            for text in (
                *("", "1405", "25:00Z", "2030-02-30 10:00Z", "14:05+99", "yesterday"),
                *(
                    "999999999999999 weeks ago",
                    "0001-01-01 00:00+08",
                    "1m ago" + " " * 99 + "x",
                ),
            )
        ),
    ],
)
def test_an_unclear_time_is_refused(text, code):
    with pytest.raises(SpecError) as refused:
        parse_past_time("at", text, NOW)
    assert [(p.field, p.code) for p in refused.value.problems] == [("at", code)]
