"""The CAs above a certificate are found among those presented and those trusted."""

import pytest

from clusters.pki.chains import find_issuers
from tests.pki.authorities import authority, leaf

pytestmark = pytest.mark.quick

ROOT = authority("root")
UPPER = authority("upper", ROOT)
ISSUING = authority("issuing", UPPER, days=(-1, 3))
RENEWED = authority("issuing", UPPER, key=ISSUING.private_key)
OLD_ROOT = authority("root", key=ROOT.private_key, days=(-9, -1))
RETIRED = authority("root", days=(-9, -1))
CROSS_SIGNED = authority("root", authority("former"), key=ROOT.private_key)
PATH = [ISSUING, UPPER, ROOT]


@pytest.mark.parametrize(
    ("presented", "trusted", "expected"),
    [
        ([ISSUING, UPPER], [ROOT], PATH),
        ([UPPER, ISSUING], [RETIRED, ROOT], PATH),
        ([], [ROOT, ISSUING, UPPER], PATH),
        ([ISSUING], [OLD_ROOT, UPPER, ROOT], PATH),
        ([ISSUING, UPPER, OLD_ROOT], [ROOT], PATH),
        ([ISSUING, UPPER, CROSS_SIGNED], [ROOT], PATH),
        ([ISSUING], [ISSUING], [ISSUING]),
        ([], [ISSUING, RENEWED], [RENEWED]),
        ([ISSUING, UPPER], [RENEWED, ROOT], [RENEWED, *PATH]),
        ([], [RETIRED], []),
    ],
)
def test_the_path_has_the_cas_in_use(presented, trusted, expected):
    chain = "".join(one.pem for one in (leaf(ISSUING), *presented))
    found = find_issuers(chain, "".join(one.pem for one in trusted))
    assert found == [one.pem for one in expected]


def test_damaged_certificates_are_skipped():
    damaged = ROOT.pem.replace("MII", "AAA", 1)
    assert find_issuers(UPPER.pem, damaged + ROOT.pem) == [ROOT.pem]
    assert find_issuers(damaged, ROOT.pem) == []
