"""No URL of the pages or the API shadows a legal cluster name."""

import re

import pytest
from django.urls import URLResolver, get_resolver

from clusters.core.names import RESERVED, is_dns_label


def routes(patterns, prefix=""):
    for each in patterns:
        if isinstance(each, URLResolver):
            yield from routes(each.url_patterns, prefix + str(each.pattern))
        else:
            yield prefix + str(each.pattern)


@pytest.mark.parametrize("prefix", ["clusters/", "api/v1/clusters/"])
def test_fixed_segments_in_place_of_a_name_are_reserved(prefix):
    matches = (
        re.match(f"{prefix}([^/]+)", r) for r in routes(get_resolver().url_patterns)
    )
    fixed = {found[1] for found in matches if found and is_dns_label(found[1])}
    assert fixed <= {"new", "import"} <= RESERVED
    assert "import" in fixed
