"""What the warnings of a restart and an undo predict is what real etcd does."""

import pytest

from clusters.etcd.compat import etcdrpc, grpc
from tests.scenarios.backups.test_restore import keys
from tests.scenarios.backups.test_restore_safety import (
    attempt,
    connect,
    create,
    put,
    restore,
    snapshot,
)
from tests.scenarios.data_loss import lose_process
from tests.up.panels import until


def preview_warnings(driven, path):
    answer = driven.ask("POST", f"{path}?dry_run=true", {})[1]
    return [warning["code"] for warning in answer.get("warnings", [])]


def read_locally(endpoint):
    with connect(endpoint) as client:
        request = etcdrpc.RangeRequest(key=b"key-1", serializable=True)
        return client.kvstub.Range(request, 5).count


def test_a_restarted_survivor_stops_answering(discovery_panel, name):
    driven, path = discovery_panel.driven, f"/clusters/{name}/members/etcd1/restart/"
    survivor, *_ = create(discovery_panel, "local", name)
    put(survivor, "key-1")
    for member in ("etcd2", "etcd3"):
        lose_process(driven.panel, name, member)
    dry_run = f"{path}?dry_run=true"
    until(lambda: "stops_answering" in str(driven.ask("POST", dry_run, {})[1]))
    status, refusal = driven.ask("POST", path, {})
    assert status == 400, refusal
    assert [one["code"] for one in refusal["errors"]["accept"]] == ["stops_answering"]
    assert read_locally(survivor) == 1

    attempt(driven, path, accept=["stops_answering"])

    with pytest.raises(grpc.RpcError):
        read_locally(survivor)


def test_an_undo_without_previous_data_changes_nothing(discovery_panel, name):
    driven, path = discovery_panel.driven, f"/clusters/{name}/undo-restore/"
    (only,) = create(discovery_panel, "local", name, size=1)
    put(only, "key-1")
    taken = snapshot(driven, name)
    lose_process(driven.panel, name, "etcd1")
    restore(driven, name, taken)
    assert "previous_data_unread" in preview_warnings(driven, path)

    assert attempt(driven, path, confirm=name)["code"] == "nothing_left"

    driven.started(name)
    assert keys(driven, name) == {b"key-1"}
