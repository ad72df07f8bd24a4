"""The model reports each kind of violation, and the table covers every operation."""

import shlex

import pytest

from clusters.models.operation import OperationKind
from etcdpanel.home import ROOT
from tests.sequences.failures import GuaranteeError
from tests.sequences.history_model import Branch
from tests.sequences.key_model import KeyModel, Write
from tests.sequences.runner import Run
from tests.sequences.snapshots import Snapshot, retention_problem
from tests.sequences.source import Migration
from tests.sequences.table import TABLE, parse

OLD, NEW = 1, 2
ROW = {"is_here": True, "sha256": "a", "taken_at": "2026-01-01T00:00:00Z"}


@pytest.fixture
def known_keys():
    made = KeyModel()
    made.acknowledge(Write("a", 2, OLD))
    made.acknowledge(Write("b", 3, OLD))
    return made


@pytest.mark.parametrize(
    "found", [{"a": 2}, {"a": 2, "b": 4}, {"a": 2, "b": 3, "c": 4}]
)
def test_a_lost_changed_or_resurrected_key_is_reported(known_keys, found):
    with pytest.raises(GuaranteeError, match="guarantee 1"):
        known_keys.check("etcd1", found, 4)


def test_an_unanswered_write_must_stay_once_it_was_read(known_keys):
    known_keys.unanswered.add("c")
    known_keys.check("etcd1", {"a": 2, "b": 3}, 3)
    known_keys.check("etcd2", {"a": 2, "b": 3, "c": 4}, 4)
    with pytest.raises(GuaranteeError, match="etcd3 lacks"):
        known_keys.check("etcd3", {"a": 2, "b": 3}, 4)


def test_a_restore_replaces_only_what_the_old_cluster_acknowledged(known_keys):
    known_keys.acknowledge(Write("c", 100, NEW))
    assert known_keys.replace({"a": 2}, NEW, may_go_down=False) == {"a": 2, "b": 3}
    assert known_keys.expected() == {"a": 2, "c": 100}


def test_the_revision_goes_down_only_on_request(known_keys):
    known_keys.replace({"a": 2}, NEW, may_go_down=False)
    with pytest.raises(GuaranteeError, match="from 3 to 2"):
        known_keys.check("etcd1", {"a": 2}, 2)
    known_keys.replace({"a": 2}, NEW, may_go_down=True)
    known_keys.check("etcd1", {"a": 2}, 2)


@pytest.mark.parametrize(
    ("is_manual", "row", "is_kept"),
    [
        (True, ROW, True),
        (True, None, False),
        (True, ROW | {"sha256": "b"}, False),
        (True, ROW | {"expires_at": "2027-01-01T00:00:00Z"}, False),
        (False, ROW | {"expires_at": "2026-01-08T00:00:00Z"}, True),
        (False, ROW | {"expires_at": "2026-01-07T23:00:00Z"}, False),
    ],
)
def test_snapshot_expiring_too_early_is_reported(is_manual, row, is_kept):
    snapshot = Snapshot(ROW, None, is_manual, was_full=False)
    assert (retention_problem(snapshot, row) == "") == is_kept


def stored(reason, revision, cluster_id=NEW):
    row = {"id": f"{reason}-{revision}", "reason": reason, "revision": revision}
    known = {"manifest": {"cluster_id": f"{cluster_id:x}"}, "keys": {"a": revision}}
    return row | known | {"uploaded": False, "is_external": False}


RESTORED, ABANDONED = stored("manual", 5, OLD), stored("scheduled", 9, OLD)
AFTER, BACKUP = stored("after_restore", 100), stored("scheduled", 200)
ANALYSIS = stored("analysis", 300)


@pytest.mark.parametrize(
    ("rows", "allowed"),
    [
        ([ABANDONED], None),
        ([ABANDONED, AFTER], AFTER),
        ([RESTORED, ABANDONED, AFTER, ANALYSIS], RESTORED),
        ([RESTORED, ABANDONED, AFTER, stored("manual", 150), BACKUP, ANALYSIS], BACKUP),
    ],
)
def test_any_other_choice_of_a_name_is_reported(rows, allowed):
    branch = Branch(NEW, RESTORED["id"], RESTORED["keys"])
    passed = [
        row
        for row in (None, *rows)
        if not branch.name_problem(rows, row, lambda row: row["keys"])
    ]
    assert passed == [allowed]


def test_the_newest_data_is_of_the_live_branch_or_its_origin():
    branch = Branch(NEW, RESTORED["id"])
    assert branch.find_newest([RESTORED, ABANDONED]) == RESTORED
    assert branch.find_newest([RESTORED, ANALYSIS, BACKUP]) == ANALYSIS


def test_a_late_write_is_lacking_until_the_target_has_its_value_or_delete():
    migration = Migration(None, late={"new": b"1", "edited": b"1", "deleted": None})
    assert migration.find_lacking({"edited": b"0", "deleted": b"0"}) == {
        *migration.late
    }
    assert migration.find_lacking({"new": b"1", "edited": b"1"}) == set()


def test_the_replay_line_carries_the_sequence():
    sequence = "snapshot restore:1+reboot@0 undo+cancel@60"
    arguments = shlex.split(Run(host="docker", megabytes=5).replay(parse(sequence)))
    assert arguments == ["make", "soak", "ON=docker", "MB=5", f"SEQUENCE={sequence}"]


@pytest.mark.parametrize("word", ["nothing", "fill+cancel@5", "undo+cancel", "undo:"])
def test_malformed_step_is_rejected(word):
    with pytest.raises(ValueError, match=r"unknown step|no interruption|is not NAME"):
        parse(word)


def test_every_kind_of_operation_has_a_step():
    """Except the cleanup of old volumes, which users cannot request."""
    covered = {kind for row in TABLE.values() for kind in row.kinds.split()}
    assert covered == set(OperationKind.values) - {OperationKind.CLEAN_UP}


def test_every_step_is_documented():
    page = (ROOT / "tests/sequences/README.md").read_text()
    assert [n for n in TABLE if f"`{n}`" not in page and f"`{n}:" not in page] == []
