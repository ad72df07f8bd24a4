"""The sentence that compares the numbers of keys."""

import pytest

from clusters.core.backups.key_counts import describe_key_counts

pytestmark = pytest.mark.quick


@pytest.mark.parametrize(
    ("now", "afterwards", "sentence"),
    [
        (413, 0, "413 keys now, 0 afterwards."),
        (1, 1200, "1 key now, 1,200 afterwards."),
        (0, None, "0 keys now; the number afterwards is unknown."),
        (None, 0, "The current number of keys is unknown; 0 afterwards."),
        (None, None, "The number of keys is unknown, now and afterwards."),
    ],
)
def test_an_unknown_number_is_never_shown_as_zero(now, afterwards, sentence):
    assert str(describe_key_counts(now, afterwards)) == sentence
