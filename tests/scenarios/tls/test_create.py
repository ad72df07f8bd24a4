"""Clusters that are created with mutual TLS."""

import pytest

from tests import dependencies

VERSIONS = {"3.4": "3.4.23", "3.5": "3.5.36", "3.6": "3.6.17", "3.7": "3.7.4"}


@pytest.mark.sampled
@pytest.mark.parametrize("line", ["3.5", "3.7"])
@pytest.mark.parametrize("host", ["local"])
def test_a_cluster_forms_with_https_urls(embedded, name, host, line):
    dependencies.etcd_dir(line)
    embedded.succeeded(embedded.create(name, host, tls=True, version=VERSIONS[line]))
    for member in embedded.started(name):
        urls = member["peer_urls"] + member["client_urls"]
        assert all(url.startswith("https://") for url in urls)
