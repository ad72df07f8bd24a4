"""Times copied from logs and tools mean the same in every input."""

import re
from contextlib import suppress
from datetime import UTC, datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.actions.alerts.silence_period import parse_period, parse_time
from clusters.actions.logs.query import parse_log_query
from clusters.core.errors import SpecError
from clusters.queries.audit.filters import parse_filter
from clusters.queries.past_times import parse_restore_time
from clusters.queries.times import TimeError, read_time

pytestmark = pytest.mark.quick

NOW = datetime(2021, 1, 2, 6, tzinfo=UTC)
MOMENT = datetime(2020, 12, 31, 14, 5, 53, tzinfo=UTC)
INPUTS = (
    lambda text: parse_restore_time(text, NOW, "UTC").timestamp(),
    lambda text: parse_time("ends_at", text).timestamp(),
    lambda text: parse_filter({"since": text}).since.timestamp(),
    lambda text: parse_log_query({"since": text}, ()).filter.since,
)


@pytest.mark.parametrize(
    "text",
    [
        "2020-12-31T22:05:53.711+0800",
        '{"level":"warn","ts":"2020-12-31T14:05:53.711Z","msg":"slow fdatasync"}',
        '"ts":1609423553.711,',
        'time="2020-12-31T14:05:53Z" level=info',
        "2020-12-31 14:05:53.711000",
        "2020-12-31 14:05:53,711",
        "2020-12-31 15:05:53.711 CET",
        "2020-12-31 22:05:53.711+08",
        "[2020/12/31 14:05:53.711 +00:00] [WARN] [a.go:1] [failed]",
        "Thu 2020-12-31 14:05:53 UTC;",
        "[31/Dec/2020:09:05:53 -0500]",
        "2020-12-31 22:05:53.711000000 +0800 CST m=+12345.000000001",
        "2020-12-31 17:05:53 +0300 +03",
        "Thu Dec 31 02:05:53 PM UTC 2020",
        "Thu Dec 31 22:05:53 +08 2020",
        "Thu 31 Dec 2020 09:05:53 AM EST",
        "Thu Dec 31 15:05:53 2020 +0100",
        "Fri, 1 Jan 2021 00:05:53 +1000 (AEST)",
        "Thu Dec 31 2020 22:05:53 GMT+0800 (China Standard Time)",
        *("2020-12-31 19:35:53 +530", "2020-12-31 19:35:53 UTC+530"),
        *("北京时间 2020-12-31 22:05:53", "2020-12-31 22:05:53 (北京时间)"),
        "2020-12-31T14:05:53.711Z etcd1 WARN  slow fdatasync took=2s",
        "2020-12-31 15:05:53.711 CET [812] LOG:  shutting down",
        "2020-12-31 14:05:53,711 INFO: no action",
        "Dec 31, 2020 @ 14:05:53.711",
        "12/31/2020, 2:05:53\u202fPM",
        "31.12.2020 15:05:53 Europe/Berlin",
        "2020年 12月 31日 星期四 22:05:53 UTC+8",
        "2020年12月31日下午2时05分53秒",
        *("1609423553", "@1609423553", "'1609423553711'", "1609423553711000000"),
        *("“20201231T140553Z”", "2020-W53-4T14:05:53", "1.609423553711e+09"),
    ],
)
def test_every_input_reads_a_copied_time(text):
    expected = MOMENT.replace(microsecond=711_000 if "711" in text else 0)
    assert {read(text) for read in INPUTS} == {expected.timestamp()}


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        ("01/02/2020 14:05Z", "2020-01-02 or 2020-02-01"),
        ("2020-12-01 14.30Z", "“14.30Z”"),
        ("2020-12-01 14:30.5Z", "“.5Z”"),
        ("2020-12-01 14:30+05.30", "“.30”"),
        ("2020-12-01+08:00", "“+08:00”"),
        ("2020-12-01-05:00", "“-05:00”"),
        ("2020-12-01 上午12:30", "noon or midnight"),
        ("20/12/11 14:05Z", "four digits"),
        ("Thu Dec 31 14:05:53 CST 2020", "CST names several"),
        ("2020-12-31 14:05 IST", "+05:30"),
        ("Mon 2020-12-31 14:05Z", "“Mon” does not match 2020-12-31"),
        ("2020-10-25 02:30 Europe/Berlin", "skip or repeat"),
        ("2020-12-31 14:05 Europe/Nowhere", "time zone"),
        ("2020-12-31 14:05 XYZ", "“XYZ”"),
        ("2020-12-31 14:05Z - 5m", "“- 5m”"),
        ("I1231 14:05:53.711000 2019", "“2019”"),
        ("2020-02-30 14:05Z", "does not exist"),
        ("2020-12-31 14:05 AM", "does not exist"),
    ],
)
def test_every_input_names_the_cause_of_a_refusal(text, cause):
    for read in INPUTS:
        with pytest.raises(SpecError, match=re.escape(cause)):
            read(text)


@pytest.mark.parametrize(
    "text", ["E1231 14:05:53.000000", "Dec 31 14:05:53", "12月 31 14:05:53"]
)
def test_a_log_without_years_may_be_from_last_year(text):
    assert read_time(text, NOW).start == MOMENT


def test_an_upcoming_time_is_the_next_one_and_needs_a_date():
    assert read_time("Jun 1 02:00", NOW, is_upcoming=True).start.year == 2021
    for text in ("02:00", "2h"):
        with pytest.raises(TimeError):
            read_time(text, NOW, is_upcoming=True)


@pytest.mark.parametrize(
    ("text", "advice"),
    [
        ("1204", "--at-revision 1204 or the revision field"),
        ("20201231", "--at-revision 20201231"),
        ("23:50+08:00", "2021-01-01T23:50:00+08:00"),
        ("2020-12-31", "time of day"),
        ("Dec 31 14:05:53", "Dec 31 14:05:53Z"),
    ],
)
def test_a_refused_restore_time_says_what_to_write(text, advice):
    with pytest.raises(SpecError, match=re.escape(advice)):
        parse_restore_time(text, NOW)


@given(st.datetimes(), st.sampled_from(["", "Z", "+08:00", "-0330"]))
def test_iso_times_are_read_as_python_reads_them(moment, zone):
    text = moment.isoformat() + zone
    expected = datetime.fromisoformat(text if zone else f"{text}Z")
    with suppress(OverflowError):
        assert expected.astimezone(UTC) == read_time(text, NOW).start


def test_a_silence_with_a_zone_needs_it_in_both_times():
    def hours(start, end):
        first, last = parse_period(NOW, starts_at=start, ends_at=end, duration="")
        return (last - first).total_seconds() / 3600

    assert hours("Jan 3 2021 02:00 CET", "Jan 3 2021 04:00 CET") == 2
    assert hours("2021-01-03T02:00+01:00", "2021-01-03T04:00") == 3
    for start, end in (("CET", ""), ("", "CET")):
        with pytest.raises(SpecError, match="both the start and the end"):
            hours(f"Jan 3 2021 02:00 {start}", f"Jan 3 2021 04:00 {end}")
