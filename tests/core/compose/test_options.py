"""Imported etcd options keep the meaning they have in etcd."""

from dataclasses import replace

import pytest

from clusters.core.compose.importer import read_compose
from clusters.core.provisioning.builder import build_spec
from tests.builders import host_candidate, host_candidates

pytestmark = pytest.mark.quick


def test_documented_option_values_are_accepted():
    given = {
        "ETCD_QUOTA_BACKEND_BYTES": "0",
        "ETCD_PRE_VOTE": "TRUE",
        "ETCD_MAX_WALS": "0",
        "ETCD_AUTO_COMPACTION_RETENTION": "1.5h",
        "ETCD_LOG_LEVEL": "fatal",
    }
    service = {"image": "quay.io/coreos/etcd:v3.6.17", "environment": given}
    read = read_compose({"services": {"a": service}}, name="demo", version="")
    assert read.request is not None
    request = replace(read.request, hosts=("docker",))
    assert build_spec(request, host_candidates(host_candidate())).options == {
        "pre_vote": True,
        "max_wals": 0,
        "auto_compaction_retention": "1.5h",
        "log_level": "fatal",
    }
