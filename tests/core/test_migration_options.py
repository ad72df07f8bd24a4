"""The options that a target gets from its source, and the differences that remain."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from clusters.core.advice.evidence import find_unsupported_flags, parse_flags
from clusters.core.etcd.releases import Version
from clusters.core.migration.options import (
    SourceSettings,
    find_carried_options,
    list_differences,
    propose_options,
    read_options,
)

pytestmark = pytest.mark.quick

SOURCE = SourceSettings(version="3.5.21")


def options_of(line):
    return read_options(parse_flags(line.split()))


def carry(source, **own):
    target = SimpleNamespace(version="3.6.4", options=own)
    return find_carried_options(replace(SOURCE, options=source), target)


def differences(own, version="3.5.21", **source):
    found = list_differences(replace(SOURCE, **source), "shop", version, own)
    return [(one.code, str(one.text)) for one in found]


def test_every_visible_flag_that_is_an_option_is_read_in_any_release_s_spelling():
    line = (
        "etcd --pre-vote --snapshot-count 50000 -log-level=warn --name a "
        "--experimental-enable-lease-checkpoint --feature-gates=CompactHashCheck=true"
    )
    assert options_of(line) == {
        "pre_vote": True,
        "snapshot_count": 50000,
        "log_level": "warn",
        "lease_checkpoint": True,
        "compact_hash_check": True,
    }
    assert options_of(f"{line} --config-file=etcd.yml") == {}


def test_only_the_names_of_unsupported_flags_are_kept():
    line = "etcd --auth-token=jwt,secret --data-dir d --peer-key-file k --wal-dir w"
    assert find_unsupported_flags(line.split()) == ("auth-token", "wal-dir")
    assert parse_flags(line.split()) == {}


@pytest.mark.parametrize(
    ("flags", "seconds"),
    [
        ("--auth-token=jwt,priv-key=k,ttl=8h", 28_800),
        ("--auth-token jwt,ttl=1h30m --auth-token-ttl=60", 5400),
        ("--auth-token=jwt,ttl=8760h", 604_800),
        ("--auth-token=jwt,ttl=1.5s", 10),
        ("--auth-token=jwt --auth-token-ttl=60", None),
        ("--auth-token=simple --auth-token-ttl=60", 60),
    ],
)
def test_the_lifetime_of_tokens_is_carried_over(flags, seconds):
    assert carry(options_of(flags)).get("auth_token_ttl") == seconds


def test_only_a_source_with_jwt_is_told_of_simple_tokens():
    assert find_unsupported_flags(["--auth-token=simple"]) == ()
    own = {"auth_token_ttl": 28_800}
    found = dict(differences(own, options=own, unsupported=("auth-token",)))
    assert list(found) == ["simple_tokens", "options_unread"]
    assert "restarts, and end after 8 hours without use" in found["simple_tokens"]


def test_repeated_feature_gates_are_joined_and_unknown_ones_named():
    line = (
        "--feature-gates=LeaseCheckpoint=true --feature-gates SetMemberLocalAddr=true"
    )
    assert options_of(line) == {"lease_checkpoint": True}
    assert find_unsupported_flags(line.split()) == ("feature-gates=SetMemberLocalAddr",)


def test_a_proposal_caps_limits_and_leaves_out_what_the_release_lacks():
    source = {"max_request_bytes": 100 << 20, "debug": True, "max_wals": 3}
    assert propose_options(source, {}, Version(3, 7, 0)) == {
        "max_request_bytes": 32 << 20,
        "max_wals": 3,
    }


def test_a_cut_over_changes_no_option_of_the_user_and_lowers_no_limit():
    source = {
        "auto_compaction_mode": "revision",
        "auto_compaction_retention": "1000",
        "max_txn_ops": 16,
        "quota_backend_bytes": -1,
        "snapshot_count": 500,
    }
    assert carry(source, auto_compaction_retention="1h", snapshot_count=900) == {
        "quota_backend_bytes": -1
    }


def test_a_capped_limit_and_a_stored_value_above_it_are_named():
    source = {"options": {"max_request_bytes": 100 << 20}, "largest_value": 40 << 20}
    found = dict(differences({"max_request_bytes": 32 << 20}, **source))
    assert (
        "104857600; shop has max_request_bytes=33554432"
        in (found["lower_request_limit"])
    )
    assert "41,943,040 bytes" in found["stored_value_too_large"]


def test_each_other_difference_is_named():
    options = {"debug": True, "log_level": "warn", "max_txn_ops": 128}
    source = {"options": options, "unsupported": ("wal-dir",), "is_compacted": True}

    found = differences({"log_level": "info", "max_wals": 3}, "3.7.1", **source)

    expected = [
        ("version", "upgrade, from etcd 3.5.21 to 3.7.1"),
        ("option_dropped", "debug=true. --debug was removed"),
        ("option_changed", "log_level=warn; shop has info"),
        ("option_changed", "shop sets max_wals=3"),
        ("option_dropped", "--wal-dir"),
        ("compaction_unread", "will fill up"),
        ("options_unread", "--auto-compaction-retention, --max-request-bytes"),
    ]
    assert [code for code, _ in found] == [code for code, _ in expected]
    assert all(a[1] in b[1] for a, b in zip(expected, found, strict=True))
