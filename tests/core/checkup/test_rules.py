"""The check-up's rules, their thresholds and what they cannot decide."""

import math
from dataclasses import replace

import pytest

from clusters.core.advice.backups import (
    BackupFacts,
    DestinationFacts,
    Event,
    Offsite,
    judge_backups,
    judge_cluster_drills,
)
from clusters.core.advice.certificates import CertificateFacts, judge_certificates
from clusters.core.advice.damaged_copies import DamagedCopy
from clusters.core.advice.drills import DrillFacts
from clusters.core.advice.evidence import (
    Certificate,
    Evidence,
    parse_flags,
    update_history,
)
from clusters.core.advice.host_disks import DiskFacts
from clusters.core.advice.load import LoadFacts
from clusters.core.advice.panel_archive import ArchiveFacts
from clusters.core.advice.space_facts import SpaceFacts
from clusters.core.backups.drill_schedule import DrillSchedule
from clusters.core.checkup.facts import (
    ClusterFacts,
    MemberFacts,
    PlacementFacts,
)
from clusters.core.checkup.results import ItemCode
from clusters.core.checkup.rules import RULES, run_checkup
from clusters.core.clock import DAY
from clusters.core.cluster_finding import RemedyKind, Severity
from clusters.core.epochs import PanelState
from clusters.core.etcd.defragmentation import describe_risk
from clusters.core.etcd.v2_keys import V2Usage
from clusters.core.migration.options import read_options
from clusters.core.text import say

pytestmark = pytest.mark.quick

NOW = 1_800_000_000
MIB = 1024**2
LOCAL = "http://127.0.0.1:2379"
EVIDENCE = Evidence(
    history=update_history(None, 1, 5, NOW),
    quota=2048 * MIB,
    has_authentication=False,
    requires_certificate=True,
    v2=V2Usage(),
)


def members(*versions, size=MIB, in_use=MIB):
    return tuple(
        MemberFacts(name=f"m{n}", version=one, db_size=size, db_size_in_use=in_use)
        for n, one in enumerate(versions or ["3.6.17"] * 3)
    )


def backups(copied=None, verified=None, **given):
    usual = {
        "created_at": NOW - 30 * DAY,
        "destinations": [DestinationFacts(name="nas")],
    }
    usual |= {"interval_hours": 1, "newest": NOW}
    return BackupFacts(
        name="shop", now=NOW, offsite=Offsite(copied, verified), **usual | given
    )


def checkup(evidence=None, *, compacts=False, allows_maintenance=False, **given):
    """Run the check-up on a sound managed cluster with these differences."""
    sound = ClusterFacts(
        name="shop",
        now=NOW,
        size=3,
        version="3.6.17",
        members=members(),
        space=None,
        load=LoadFacts(leases=0, watchers=0, slow_watchers=0),
        client_urls=("https://127.0.0.1:2379",),
        backups=backups(verified=NOW - DAY),
        archives=ArchiveFacts(newest=NOW - DAY),
        evidence=replace(EVIDENCE, **evidence or {}),
    )
    facts = replace(sound, **given)
    space = SpaceFacts(
        name="shop",
        now=NOW,
        size=max((one.db_size for one in facts.members), default=0),
        in_use=max((one.db_size_in_use for one in facts.members), default=0),
        quota=max(facts.evidence.quota or 0, 0) or None,
        options=read_options(facts.evidence.flags),
        schedule=DAY if compacts else math.inf,
        is_managed=facts.is_managed,
        may_maintain=facts.is_managed or allows_maintenance,
        risk=describe_risk((m.version for m in facts.members), len(facts.members)),
    )
    read = CertificateFacts(name="shop", now=NOW, evidence=facts.evidence)
    return run_checkup(
        replace(facts, certificates=tuple(judge_certificates(read)), space=space)
    )


def severities(result):
    return {code.value: item.severity.value for code, item in result.items.items()}


def certificate(days, fingerprint="a"):
    return Certificate(name="m0", fingerprint=fingerprint, expires_at=NOW + days * DAY)


def history(*readings):
    """Return the history of (days ago, oldest revision, revision) readings."""
    found = None
    for days, oldest, revision in readings:
        found = update_history(found, oldest, revision, NOW - days * DAY)
    return found


def test_a_sound_cluster_passes_every_rule():
    skipped = {
        ItemCode.PEER_CERTIFICATE,
        ItemCode.RECOVERY_DRILL,
        ItemCode.MARKED_REMOVED,
    }
    managed = tuple(code for code in ItemCode if code not in skipped)
    disks = (DiskFacts("docker", free=2**39, size=2**40),)
    result = checkup(placement=PlacementFacts(), disks=disks, compacts=True)
    assert result == ({}, {}, managed, {})
    assert set(RULES) == set(ItemCode)


def test_a_new_loopback_cluster_gets_only_suggestions():
    result = checkup(
        archives=ArchiveFacts(),
        backups=backups(created_at=NOW, destinations=()),
        client_urls=(LOCAL,),
    )
    assert "ca_expiring" not in result.passed
    assert severities(result) == {
        "no_authentication": "info",
        "no_offsite_backup": "info",
        "no_panel_archive": "info",
    }


def test_a_plain_loopback_cluster_is_offered_tls_or_authentication():
    item = checkup(client_urls=(LOCAL,)).items["no_authentication"]
    assert "program or web page" in str(item.text)
    assert [each.kind for each in item.remedies] == [
        RemedyKind.ENABLE_TLS,
        RemedyKind.ENABLE_AUTH,
    ]
    assert not checkup({"has_authentication": True}, client_urls=(LOCAL,)).items
    assert not checkup(client_urls=("https://127.0.0.1:2379",)).items


@pytest.mark.parametrize(
    ("version", "data_loss", "unsupported"),
    [
        ("3.3.25", None, "warning"),
        ("3.4.23", "warning", "warning"),
        ("3.4.45", None, "warning"),
        ("3.5.1", "critical", "warning"),
        ("3.5.22", "warning", "warning"),
        ("3.5.23", None, "warning"),
        ("3.6.0-rc.1", "warning", "warning"),
        ("3.6.17", None, None),
    ],
)
def test_releases(version, data_loss, unsupported):
    found = severities(checkup(members=members(version)))
    assert found.get("release_data_loss") == data_loss
    assert found.get("release_unsupported") == unsupported


@pytest.mark.parametrize(
    ("version", "target"),
    [("3.2.26", "3.3"), ("3.3.25", "3.4.45"), ("3.5.1", "3.5.36")],
)
def test_the_proposed_upgrade_skips_no_minor_version(version, target):
    result = checkup(members=members(version), is_managed=False)
    assert f"to {target}," in str(result.items["release_unsupported"].advice)


@pytest.mark.parametrize("version", ["3.3.25", "3.9.0"])
def test_a_release_without_advisories_is_not_passed(version):
    result = checkup(members=members(version))
    assert "release_data_loss" in result.unchecked
    assert "release_unsupported" not in result.passed


def test_mixed_versions_name_the_members_except_during_a_change():
    mixed = members("3.6.17", "3.7.4", "")
    result = checkup(members=mixed)
    assert [str(line) for line in result.items["mixed_versions"].evidence] == [
        "etcd 3.6.17: m0.",
        "etcd 3.7.4: m1.",
    ]
    assert "m2" in str(result.unchecked["mixed_versions"])
    assert not checkup(members=mixed, size=4, is_changing=True).items


@pytest.mark.parametrize(
    ("size", "severity"), [(1, None), (2, "warning"), (4, "info"), (9, None)]
)
def test_even_size(size, severity):
    assert severities(checkup(size=size)).get("even_size") == severity


@pytest.mark.parametrize(
    ("readings", "outcome"),
    [
        ([], "unchecked"),
        ([(0, 1, 1000)], "passed"),
        ([(0, 1, 1001)], "info"),
        ([(0, 1, 200_000)], "warning"),
        ([(0, 5000, 9000)], "unchecked"),
        ([(0.01, 5000, 9000), (0, 7000, 11_000)], "passed"),
        ([(2, 5000, 9000), (0, 5000, 9010)], "passed"),
        ([(3, 1, 9000), (2, 5000, 9000), (0, 5000, 20_000)], "info"),
        ([(3, 5000, 90_000), (0, 5000, 9000)], "unchecked"),
    ],
)
def test_compaction_is_judged_by_the_compact_revision(readings, outcome):
    result = checkup({"history": history(*readings)})
    other = "unchecked" if "no_compaction" in result.unchecked else "passed"
    assert severities(result).get("no_compaction", other) == outcome


@pytest.mark.parametrize(("retention", "is_on"), [("8", True), ("0", False)])
def test_auto_compaction_counts_before_its_first_run(retention, is_on):
    flags = {"auto-compaction-retention": retention}
    result = checkup({"history": history((0, 1, 5000)), "flags": flags})
    assert ("no_compaction" in result.passed) == is_on


def test_only_harmless_flags_are_kept():
    arguments = (
        "etcd --discovery-password=x -quota-backend-bytes 8 --listen-peer-urls=a"
    )
    assert parse_flags(arguments.split()) == {
        "quota-backend-bytes": "8",
        "listen-peer-urls": "a",
    }


@pytest.mark.parametrize(
    ("size", "in_use", "expected"),
    [
        (90, 1, {}),
        (400, 201, {}),
        (400, 200, {"fragmentation": "warning"}),
        (1433, 1433, {}),
        (1434, 1434, {"quota": "info"}),
        (2000, 2000, {"quota": "critical"}),
    ],
)
def test_space(size, in_use, expected):
    result = checkup(members=members(size=size * MIB, in_use=in_use * MIB))
    assert severities(result) == expected


def test_unreported_sizes_and_quotas_are_not_passed():
    result = checkup({"quota": None}, members=members(size=900 * MIB, in_use=0))
    assert (result.items, set(result.unchecked)) == ({}, {"fragmentation", "quota"})
    assert "quota" in checkup({"quota": -1}, members=members(size=9000 * MIB)).passed


@pytest.mark.parametrize(
    ("field", "code", "notice"),
    [
        ("server_certificates", "server_certificate_expiring", 30),
        ("client_certificates", "client_certificate_expiring", 30),
        ("authorities", "ca_expiring", 90),
    ],
)
def test_certificates(field, code, notice):
    found = [
        severities(checkup({field: (certificate(days),)})).get(code)
        for days in (notice, notice - 1, 6, -1)
    ]
    assert found == [None, "warning", "critical", "critical"]


@pytest.mark.parametrize(
    ("days", "title"),
    [
        (5, "expires in 5 days, on 2027-01-20 08:00 UTC"),
        (-1, "expired on 2027-01-14 08:00 UTC"),
    ],
)
def test_the_title_says_when_a_certificate_expires(days, title):
    evidence = {"server_certificates": (certificate(days),), "has_kubernetes": False}
    item = checkup(evidence, is_managed=False).items[ItemCode.SERVER_CERTIFICATE]
    assert str(item.text) == f"A server certificate (m0) {title}."
    assert "kubeadm" not in str(item.advice)


def test_the_proposed_quota_is_a_multiple_of_the_current_one():
    full = members(size=17 * MIB, in_use=17 * MIB)
    item = checkup({"quota": 16 * MIB}, members=full).items[ItemCode.QUOTA]
    assert "quota to 32 MB" in str(item.advice)


@pytest.mark.parametrize(
    ("versions", "is_risky"),
    [(["3.4.23"] * 3, True), (["3.4.23"], False), (["3.5.5"], True), ([], False)],
)
def test_a_release_that_defragments_unsafely_is_upgraded_first(versions, is_risky):
    result = checkup(members=members(*versions, size=2000 * MIB))
    for code in (ItemCode.FRAGMENTATION, ItemCode.QUOTA):
        assert ("Upgrade first" in str(result.items[code].advice)) == is_risky


def test_fragmentation_is_not_passed_while_a_member_does_not_answer():
    first, *others = members("3.6.17", "3.6.17", "3.6.17")
    result = checkup(members=(replace(first, db_size=0, db_size_in_use=0), *others))
    assert "2 of 3" in str(result.unchecked["fragmentation"])


def test_unread_certificates_are_not_passed():
    result = checkup(is_managed=False, endpoints=("https://10.0.0.1:2379",))
    assert {"server_certificate_expiring", "ca_expiring"} <= set(result.unchecked)


def test_the_cas_of_an_unread_endpoint_are_not_passed():
    evidence = {"unread_endpoints": ("https://a:1",), "authorities": (certificate(99),)}
    assert "https://a:1" in str(checkup(evidence).unchecked["ca_expiring"])


@pytest.mark.parametrize(
    ("url", "is_managed", "is_listed"),
    [
        ("https://a:1", False, True),
        ("http://a:1", False, False),
        ("https://a:1", True, False),
    ],
)
def test_external_peer_certificates_are_listed_as_not_checked(
    url, is_managed, is_listed
):
    result = checkup(is_managed=is_managed, peer_urls=(url,), client_urls=(LOCAL,))
    assert ("peer_certificate_expiring" in result.unchecked) == is_listed
    assert "peer_certificate_expiring" not in result.passed


def test_a_dismissal_ends_with_another_certificate_or_a_higher_severity():
    def item(*arguments):
        return checkup({"authorities": (certificate(*arguments),)}).items["ca_expiring"]

    dismissal = item(60).fingerprint, Severity.WARNING
    assert item(20).is_covered_by(*dismissal)
    assert not item(60, "b").is_covered_by(*dismissal)
    assert not item(3).is_covered_by(*dismissal)


@pytest.mark.parametrize(
    ("url", "evidence", "codes"),
    [
        ("http://10.0.0.1:2379", {}, {"no_tls", "no_authentication"}),
        ("http://0.0.0.0:2379", {"has_authentication": True}, {"no_tls"}),
        ("https://etcd1:2379", {}, set()),
        ("https://etcd1:2379", {"requires_certificate": False}, {"no_authentication"}),
        ("http://[::1]:2379", {}, set()),
        (
            LOCAL,
            {"flags": {"listen-client-urls": "http://0.0.0.0:2379"}},
            {"no_tls", "no_authentication"},
        ),
    ],
)
def test_exposure_is_judged_by_more_than_a_loopback_endpoint(url, evidence, codes):
    result = checkup(evidence, is_managed=False, endpoints=(LOCAL,), client_urls=(url,))
    assert set(result.items) == codes


def test_loopback_urls_prove_nothing_without_the_listen_addresses():
    local = {"is_managed": False, "endpoints": (LOCAL,)}
    assert set(checkup(**local).unchecked) == {"no_tls", "no_authentication"}
    flags = {"listen-client-urls": LOCAL}
    assert not checkup({"flags": flags}, **local).unchecked


def test_plain_peer_urls_count():
    result = checkup(peer_urls=("http://10.0.0.1:2380",))
    assert "replicate" in str(result.items["no_tls"].evidence[0])


@pytest.mark.parametrize(
    ("backups", "action"),
    [
        (backups(destinations=()), "add_destination"),
        (backups(), "snapshot_cluster"),
        (backups(copied=NOW), "verify_snapshot"),
        (
            backups(verified=NOW - 8 * DAY),
            "snapshot_cluster",
        ),
    ],
)
def test_the_backup_item_names_the_missing_step(backups, action):
    item = checkup(backups=backups, is_managed=False).items["no_offsite_backup"]
    assert (item.severity, item.remedies[0].kind) == ("warning", action)


def test_a_failing_destination_does_not_lower_the_backup_item():
    full = DestinationFacts(name="nas", failure=Event(NOW, say("Full.")))
    failing = backups(destinations=[full], interval_hours=1, created_at=NOW)
    result = checkup(backups=failing, is_managed=False)
    item = result.items[ItemCode.NO_OFFSITE_BACKUP]
    assert item.severity == "warning"
    assert str(item.evidence[0]).endswith("nas is failing. Full.")


def test_archives_that_have_stopped_are_a_warning():
    archives = ArchiveFacts(is_approved=True, newest=NOW - 3 * DAY)
    item = checkup(archives=archives).items["no_panel_archive"]
    assert item.severity == "warning"
    assert item.remedies[0].commands == ("etcdpanel destination list",)


def test_v2_keys_are_a_warning_whose_dismissal_outlasts_more_writes():
    def find(writes):
        stored = replace(EVIDENCE, v2=V2Usage(is_found=True, writes=writes)).as_json()
        result = checkup({"v2": Evidence.from_json(stored).v2}, is_managed=False)
        return result.items[ItemCode.V2_KEYS]

    idle, busy = find(0), find(12)
    assert idle.severity == Severity.WARNING
    assert "writes" not in str(idle.evidence[0])
    assert str(busy.evidence[0]).endswith("started: 12.")
    assert busy.is_covered_by(idle.fingerprint, idle.severity)


def test_v2_keys_need_evidence_only_from_an_external_cluster():
    assert "v2_keys" in checkup(is_managed=False).passed
    assert "v2_keys" in checkup({"v2": None}, is_managed=False).unchecked
    assert "v2_keys" in checkup({"v2": None}).passed
    assert "v2_keys" not in checkup(is_store=True).passed


def test_a_new_cluster_passes_with_the_note_that_auto_compaction_is_off():
    (note,) = checkup().evidence[ItemCode.NO_COMPACTION]
    assert str(note).startswith("Auto-compaction is off")
    assert not checkup(is_managed=False).evidence


@pytest.mark.parametrize(
    ("age", "advice"), [(90, "the panel takes it"), (30, "has been taken since")]
)
def test_the_advice_on_a_gap_changes_with_the_next_snapshot(age, advice):
    found = judge_backups(backups(gap=Event(NOW - 60), newest=NOW - age))
    (gap,) = (one for one in found if one.code == "change_log_gap")
    assert advice in str(gap.remedies[0].text)


@pytest.mark.parametrize(
    "panel", [PanelState(awaits_takeover=True), PanelState(epoch=1, seen_epoch=2)]
)
def test_a_panel_that_makes_no_changes_advises_the_takeover_first(panel):
    old, copies = NOW - 20 * DAY, {"u": [DamagedCopy(destination="nas", path="u/a")]}
    nas = DestinationFacts(
        name="nas", late_changes=["u"], newer_keys=["u"], damaged=copies
    )
    facts = backups(
        uuid="u",
        newest=old,
        due_for_copy=old,
        recorded=Event(old),
        failure=Event(old + 60, say("The disk was full.")),
        destinations=[nas],
        drills=[DrillFacts(destination="nas", schedule=DrillSchedule(since=old))],
        panel=panel,
    )

    found = {f.code: f for f in (*judge_backups(facts), *judge_cluster_drills(facts))}

    assert "take-over" not in str(found.pop("key_copy_newer").advice)
    assert all(str(one.advice).endswith("panel take-over") for one in found.values())
    for code in ("backup_failed", "faulty_copies", "no_offsite_backup"):
        assert found[code].cause != panel.cause
        assert len(found.pop(code).remedies) == 2  # its own follows
    assert {code for code, one in found.items() if one.cause == panel.cause} == {
        "backup_overdue",
        "change_log_copy",
        "change_log_lag",
        "copy_overdue",
        "drill_overdue",
    }
