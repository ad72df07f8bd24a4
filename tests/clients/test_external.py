"""The etcd of a running kube-apiserver is connected, backed up and restored."""

import base64

import pytest

from tests.clients.kubernetes import ETCD_PREFIX, api_server
from tests.external_etcd import running_etcd
from tests.scenarios.conftest import driven_panel
from tests.scenarios.external.round_trip import (
    READ_ALL,
    connect,
    first_verified_snapshot,
    keys_of,
    restore_and_read,
)
from tests.up.panels import until

pytestmark = pytest.mark.guarantee


@pytest.fixture
def driven(tmp_path):
    yield from driven_panel(tmp_path, {})


def test_mutual_tls_cluster_under_kubernetes_is_restored_with_equal_keys(
    driven, tmp_path
):
    with running_etcd(tmp_path / "etcd", 3, tls=True) as etcd:
        flags = [
            f"--etcd-servers={','.join(etcd.urls)}",
            f"--etcd-cafile={etcd.files.ca}",
            f"--etcd-certfile={etcd.files.certificate}",
            f"--etcd-keyfile={etcd.files.key}",
            "--etcd-compaction-interval=0",  # the snapshot's revision stays readable
        ]
        with api_server(tmp_path / "kubernetes", flags) as kubernetes:
            names = kubernetes.create("before", 10)
            connect(driven, "k8s", etcd.body)
            snapshot = first_verified_snapshot(driven, "k8s")
            restored = restore_and_read(driven, snapshot)
            original = etcd.etcdctl(*READ_ALL, f"--rev={snapshot['revision']}")
            names |= kubernetes.create("after", 1)
            assert until(kubernetes.listed).keys() == names

    assert restored == keys_of(original)
    keys = {base64.b64decode(row["key"]).decode() for row in restored}
    assert {f"{ETCD_PREFIX}before-{number}" for number in range(10)} <= keys
