import pytest
from hypothesis import given
from hypothesis import strategies as st

from clusters.core.etcd.releases import (
    ADVISORIES,
    MINOR_RELEASES,
    NEWEST,
    Version,
    get_advisories,
    known_version,
    needs_login_for_status,
    newest_known,
)

pytestmark = pytest.mark.quick

numbers = st.tuples(*[st.integers(min_value=0, max_value=99)] * 3)


def codes(version):
    return [advisory.code for advisory in get_advisories(Version.parse(version))]


@pytest.mark.parametrize(
    "written",
    ["3.6.17", "v3.6.17", "V3.6.17", " 3.6.17 ", "３．６．１７"],  # noqa: RUF001
)
def test_common_version_spellings_are_parsed(written):
    assert Version.parse(written) == Version(3, 6, 17)


@pytest.mark.parametrize(
    "written",
    [
        "",
        "3",
        "3.6",
        "3.6.x",
        "3.6.017",
        "03.6.17",
        "3.6.17.1",
        "latest",
        "3.6.17-rc.1",
        "v3.6.17-amd64",
    ],
)
def test_anything_else_is_not_a_version(written):
    assert Version.parse(written) is None


@given(one=numbers, other=numbers)
def test_versions_are_ordered_as_releases_are(one, other):
    assert (Version(*one) < Version(*other)) == (one < other)


@given(parts=numbers)
def test_version_round_trips_through_str(parts):
    assert Version.parse(str(Version(*parts))) == Version(*parts)


@pytest.mark.parametrize(
    "written", ["3.4.45", "3.5.0", "v3.5.1", "3.5.36", "3.6.17", "3.7.4"]
)
def test_releases_of_supported_minors_are_known(written):
    assert known_version(written) == Version.parse(written)
    assert newest_known(known_version(written)) is None


@pytest.mark.parametrize("line", MINOR_RELEASES.values(), ids=str)
def test_future_patch_of_a_supported_minor_is_known(line):
    tomorrow = line.newest.next_patch
    assert known_version(str(tomorrow)) == tomorrow
    assert newest_known(tomorrow) == line.newest
    assert codes(str(tomorrow)) == codes(str(line.newest))


@pytest.mark.parametrize("written", ["3.3.27", "3.8.0", "4.0.0", "2.3.8", "x"])
def test_releases_of_other_minors_are_unknown(written):
    assert known_version(written) is None


def test_newest_release():
    assert Version(3, 7, 4) == NEWEST


@pytest.mark.parametrize(
    ("version", "expected"),
    [
        ("3.4.45", ["release_end_of_life"]),
        (
            "3.5.0",
            [
                "release_corrupting",
                "defrag_crash_inconsistency",
                "defrag_snapshot_corruption",
                "release_below_security_floor",
            ],
        ),
        (
            "3.5.1",
            [
                "release_corrupting",
                "defrag_crash_inconsistency",
                "learner_promotion_lost",
                "defrag_snapshot_corruption",
                "release_below_security_floor",
            ],
        ),
        (
            "3.5.3",
            [
                "srv_trailing_dot",
                "defrag_crash_inconsistency",
                "learner_promotion_lost",
                "defrag_snapshot_corruption",
                "release_below_security_floor",
            ],
        ),
        (
            "3.5.6",
            [
                "learner_promotion_lost",
                "defrag_snapshot_corruption",
                "release_below_security_floor",
            ],
        ),
        ("3.5.22", ["defrag_snapshot_corruption", "release_below_security_floor"]),
        ("3.5.23", ["release_below_security_floor"]),
        ("3.5.34", ["release_below_security_floor"]),
        ("3.5.35", []),
        ("3.6.16", ["release_below_security_floor"]),
        ("3.6.17", []),
        ("3.7.3", ["release_below_security_floor"]),
        ("3.7.4", []),
        ("3.9.0", []),
    ],
)
def test_advisories_per_release(version, expected):
    assert codes(version) == expected


@pytest.mark.parametrize("version", ["3.5.0", "3.5.1", "3.5.2"])
def test_corrupting_releases_must_be_accepted(version):
    must = [a.code for a in get_advisories(Version.parse(version)) if a.must_accept]
    assert must == ["release_corrupting"]


def test_no_other_release_must_be_accepted():
    for line in MINOR_RELEASES.values():
        assert not any(a.must_accept for a in get_advisories(line.newest))


def test_the_advice_names_the_numbers():
    (below,) = get_advisories(Version(3, 6, 13))
    assert str(below.text) == "etcd 3.6.13 lacks security fixes. Use 3.6.17 or newer."
    (old,) = get_advisories(Version(3, 4, 45))
    assert "3.4 has received no fixes since 2026-06-01" in str(old.text)


def test_every_advisory_has_a_source_and_a_range():
    for advisory in ADVISORIES:
        assert advisory.source.startswith("https://")
        assert advisory.first <= advisory.last


def test_newest_patches_meet_their_security_floor():
    for line in MINOR_RELEASES.values():
        assert line.security_floor is None or line.newest >= line.security_floor


def test_only_newer_releases_need_a_login_for_their_status():
    versions = ("3.4.41", "3.4.42", "3.5.27", "3.5.28", "3.6.0")

    guarded = [v for v in versions if needs_login_for_status(Version.parse(v))]

    assert guarded == ["3.4.42", "3.5.28", "3.6.0"]
