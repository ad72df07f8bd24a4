"""No URL of the pages or the API shadows a legal cluster name."""

import re

import pytest

from clusters.core.names import RESERVED, is_dns_label
from tests.routes.configured import ROUTES


@pytest.mark.parametrize("prefix", ["clusters/", "api/v1/clusters/"])
def test_fixed_segments_in_place_of_a_name_are_reserved(prefix):
    matches = (re.match(f"{prefix}([^/]+)", route) for route in ROUTES)
    fixed = {found[1] for found in matches if found and is_dns_label(found[1])}
    assert fixed <= {"new", "import"} <= RESERVED
    assert "import" in fixed
