"""mypy accepts the source. Without its cache it is too slow for `make test`."""

from tests.test_static_checks import BIN, assert_succeeds


def test_the_types_are_correct():
    assert_succeeds([BIN / "mypy", "."])
