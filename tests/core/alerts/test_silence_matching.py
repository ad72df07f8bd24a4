"""Which alerts a silence covers."""

import pytest

from clusters.core.alerts.silences import Matcher, is_silenced

pytestmark = pytest.mark.quick


@pytest.mark.parametrize(
    ("matchers", "clusters", "expected"),
    [
        ([], ["a"], False),
        ([Matcher()], [], True),
        ([Matcher(rule="host_down")], ["a"], True),
        ([Matcher(rule="no_quorum")], ["a"], False),
        ([Matcher(host_id=1)], ["a", "b"], True),
        ([Matcher(host_id=2)], ["a"], False),
        ([Matcher(cluster="a")], ["a"], True),
        ([Matcher(cluster="a")], [], False),
        ([Matcher(cluster="a")], ["a", "b"], False),
        ([Matcher(cluster="a"), Matcher(cluster="b")], ["a", "b"], True),
        ([Matcher(rule="no_quorum", cluster="a")], ["a"], False),
    ],
)
def test_silence_must_match_in_every_field(matchers, clusters, expected):
    assert is_silenced(matchers, "host_down", clusters, 1) == expected
