"""One notation sets etcd's other flags in forms, commands and cluster files."""

import pytest

from clusters.core.errors import SpecError
from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS
from clusters.core.rollouts.file import read_definitions
from clusters.management.arguments import parse_option_pairs, rewrite_etcd_flags
from clusters.models import Cluster, Operation
from clusters.web.backups.restore_as_new import RestoreForm
from tests.support import builders
from tests.web.compose.test_import import compose
from tests.web.members.test_changes import hidden_fields

FIELD = "options.other"
ACCEPT = {"accept": "other_flag"}


def test_options_form_adds_and_removes_other_flags(visitor, docker):
    options = {"cors": "*", "enable_pprof": True}
    row = builders.cluster_row("demo", version="3.6.17", options=options)
    builders.record_observations(row)
    path = "/clusters/demo/options/"
    shown = visitor.get(path).root.one("textarea", name=FIELD).text
    assert set(shown.split()) == {"cors=*", "enable_pprof=true"}
    for lines, error in (("unsafe-no-fsync", "lose data"), ("cors=*\ncors=", "twice")):
        assert error in str(visitor.get(path, **{FIELD: lines}).notes(FIELD))
    edit = {FIELD: "--enable-pprof\nbcrypt-cost=12"}
    page = visitor.get(path, **edit)
    assert not visitor.post(path, hidden_fields(page) | edit).redirect_url
    assert visitor.post(path, hidden_fields(page) | edit | ACCEPT).redirect_url
    assert Operation.objects.get().request["options"] == {
        "cors": None,
        "bcrypt_cost": 12,
    }


def test_create_form_asks_for_the_acceptance(visitor, docker):
    data = {"name": "a", "size": "3", "hosts": "docker", FIELD: "bcrypt-cost=12"}
    page = visitor.post("/clusters/new/", data)
    assert "--bcrypt-cost" in page.root.id(f"notes-{FIELD}").text
    assert not Cluster.objects.exists()
    assert visitor.post("/clusters/new/", data | ACCEPT).redirect_url
    assert Cluster.objects.get().options == COMPACTION | NARROW_CORS | {
        "bcrypt_cost": 12
    }


def test_import_page_offers_to_keep_other_flags(visitor, docker):
    text = compose("ETCD_BCRYPT_COST=12", names=("etcd1",))
    data = {"name": "a", "host": "docker", "compose": text}
    page = visitor.post("/clusters/import/", data | {"intent": "plan"})
    assert page.root.one("input", value="other_flag")["name"] == "accept"
    assert visitor.post("/clusters/import/", data | ACCEPT).redirect_url
    assert Cluster.objects.get().options == COMPACTION | NARROW_CORS | {
        "bcrypt_cost": 12
    }


def test_restore_form_removes_the_flags_that_it_no_longer_lists():
    form = RestoreForm({"name": "a", FIELD: "cors=*"})
    assert form.is_valid()
    options = form.settings().options
    assert options["cors"] == "*"
    assert options["bcrypt_cost"] is options["unsafe_no_fsync"] is None


def test_commands_take_the_flags_of_any_release():
    words = ["--experimental-compaction-batch-limit", "500", "--enable-pprof"]
    pairs = [word.removeprefix("--option=") for word in rewrite_etcd_flags(words)]
    expected = {"compaction_batch_limit": 500, "enable_pprof": True}
    assert parse_option_pairs(pairs) == expected


def test_cluster_file_takes_other_flags_and_explains_a_refusal():
    (found,) = read_definitions(b"clusters: [{name: a, options: {bcrypt-cost: 12}}]")
    assert found["options"] == {"bcrypt_cost": 12}
    with pytest.raises(SpecError, match=r"Line 1: wal_dir .* names or needs a file"):
        read_definitions(b"clusters: [{name: a, options: {wal-dir: /w}}]")
