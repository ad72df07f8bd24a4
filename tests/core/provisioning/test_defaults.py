"""The defaults of a new cluster."""

import pytest

from clusters.core.etcd.default_options import COMPACTION, MODE, NARROW_CORS, RETENTION
from clusters.core.provisioning.defaults import (
    new_cluster_request,
    with_source_defaults,
)
from clusters.core.provisioning.validation import request_problems
from clusters.core.request import ClusterRequest
from tests.support.builders import host_candidate, host_candidates, request


def codes_of(**entered):
    wanted = new_cluster_request(name="a", **entered)
    return [p.code for p in request_problems(wanted, host_candidates(host_candidate()))]


@pytest.mark.parametrize(
    ("entered", "options"),
    [
        ({}, COMPACTION),
        ({"tls": False}, COMPACTION | NARROW_CORS),
        ({"options": {RETENTION: "0"}}, {RETENTION: "0"}),
        ({"options": {RETENTION: "8h"}}, {RETENTION: "8h"}),
        ({"tls": False, "options": {"cors": "*"}}, COMPACTION | {"cors": "*"}),
    ],
)
def test_entered_options_replace_the_defaults(entered, options):
    assert new_cluster_request(name="a", **entered).options == options


def test_only_the_default_cors_needs_no_acceptance():
    assert codes_of() == codes_of(tls=False) == []
    assert codes_of(tls=False, options={"cors": "*"}) == ["other_flag"]


def test_the_mode_revision_needs_a_retention_unless_a_source_has_it():
    options = {MODE: "revision"}
    assert codes_of(options=options) == ["retention_not_a_number"]
    assert (
        with_source_defaults(request(options=options, tls=True)).options == COMPACTION
    )


def test_a_store_is_not_compacted():
    assert with_source_defaults(request(serves="v3")).options == NARROW_CORS


def test_a_stored_request_gains_no_default():
    declined = new_cluster_request(name="a", tls=False, auto_defragment=False)
    assert ClusterRequest.from_json(declined.as_json()) == declined
    old = ClusterRequest.from_json({"name": "a"})
    assert (old.tls, old.auto_defragment, old.options) == (False, False, {})
