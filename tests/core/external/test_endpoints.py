"""Lists of endpoints, as they are copied from files."""

import pytest

from clusters.core.external.endpoints import parse_endpoints
from clusters.core.external.etcdctl_flags import split_endpoints

pytestmark = pytest.mark.quick


@pytest.mark.parametrize(
    "text",
    [
        '"localhost:1,[::1]:2"',
        '["http://localhost:1", "http://[::1]:2"]',
        "[localhost:1 [::1]:2]",
        "endpoints:\n  - localhost:1\n  - '[::1]:2'\n",
        'export ETCDCTL_ENDPOINTS="localhost:1,[::1]:2"',
        "--etcd-servers=localhost:1;[::1]:2",
    ],
)
def test_a_copied_list_is_read(text):
    for written in ([text], split_endpoints(text)):
        urls = parse_endpoints(written, has_tls=False)
        assert urls == ("http://localhost:1", "http://[::1]:2")


@pytest.mark.parametrize(
    ("text", "url"),
    [("[::1]", "http://[::1]:2379"), ("endpoint:1", "http://endpoint:1")],
)
def test_an_address_is_not_taken_for_a_list(text, url):
    assert parse_endpoints([text], has_tls=False) == (url,)
