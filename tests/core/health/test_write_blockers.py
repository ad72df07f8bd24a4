"""Which alarms may be disarmed."""

import pytest

from clusters.core.health.write_blockers import CORRUPT, NOSPACE, Alarm, obsolete_alarms
from tests.core.health.test_detection import MIB, SPEC, detect, uniform_reports

pytestmark = [pytest.mark.guarantee, pytest.mark.quick]

MEMBER = SPEC.predicted_member_id(SPEC.member("etcd2"))


@pytest.mark.parametrize(
    ("alarm", "size", "hashes_match", "is_obsolete"),
    [
        (Alarm(NOSPACE, MEMBER), 14, False, True),
        (Alarm(NOSPACE, MEMBER), 15, False, False),
        (Alarm(NOSPACE, 7), 15, False, True),
        (Alarm(CORRUPT, 7), 1, False, True),
        (Alarm(CORRUPT, MEMBER), 1, True, False),
        (Alarm(CORRUPT, 0), 1, False, False),
        (Alarm(CORRUPT, 0), 1, True, True),
    ],
)
def test_an_alarm_stays_while_it_applies(alarm, size, hashes_match, is_obsolete):
    reports = uniform_reports(db_size=size * MIB, quota=16 * MIB)
    found = obsolete_alarms(SPEC, reports, [alarm], hashes_match=hashes_match)
    assert (alarm in found) == is_obsolete


def test_the_corrupt_alarm_of_a_former_member_only_needs_disarming():
    (concern,) = detect(uniform_reports(alarms=(CORRUPT,), corrupt=(7,)))
    assert str(concern.do) == "Disarm the alarm."
