from dataclasses import replace
from pathlib import Path

import pytest

from clusters.core.etcd.default_options import COMPACTION, NARROW_CORS
from clusters.models import DiscoveryToken
from clusters.queries import preview_cluster
from clusters.queries.compose.import_preview import ImportLine, read_import
from clusters.queries.exports import export_cluster
from tests.support.builders import cluster_row, host_row

pytestmark = [pytest.mark.django_db, pytest.mark.quick]
FILES = Path(__file__).parents[2] / "data/compose"


def text(name):
    return (FILES / f"{name}.yml").read_text()


@pytest.fixture(autouse=True)
def host():
    return host_row()


def read(name, **overrides):
    return read_import(
        text(name), **{"name": "demo", "hosts": ("docker",), **overrides}
    )


def test_preview_shows_the_resulting_request():
    view = read("static-official")
    assert view.problems == ()
    assert view.request.hosts == ("docker",)
    assert view.request.member_names == ("etcd1", "etcd2", "etcd3")
    assert (
        ImportLine(place="etcd1", text="It becomes the member etcd1.")
        in view.understood
    )
    assert view.not_understood == ()
    assert view.volumes[0] == "demo-etcd1-data"


def test_imported_request_has_the_usual_plan():
    cluster_request = replace(
        read("static-official").request, accept=("release_corrupting",)
    )
    assert preview_cluster(cluster_request).cluster_id == "8f2a2ec5c0087dcb"


def test_invalid_yaml_is_a_compose_field_error():
    view = read_import("a: [", name="demo")
    assert view.request is None
    assert [(p.field, p.code) for p in view.problems] == [
        ("compose", "compose_not_yaml")
    ]


def test_contradictory_file_gives_no_request():
    view = read("contradictions")
    assert view.request is None
    assert len(view.problems) == 7


def test_placeholder_token_needs_renewal():
    kept = read("public-placeholder")
    assert (kept.needs_renewal, kept.request) == (True, None)
    assert [problem.code for problem in kept.problems] == ["discovery_not_fresh"]
    renewed = read("public-placeholder", discovery="renew")
    assert renewed.problems == ()
    assert renewed.request.bootstrap == "discovery_public"


def test_used_discovery_url_needs_renewal():
    fresh = read("private-discovery")
    assert (fresh.needs_renewal, fresh.problems) == (False, ())
    DiscoveryToken.objects.create(
        mode="discovery_v2", address=fresh.discovery_url, size=3, state="used"
    )
    used = read("private-discovery")
    assert (used.needs_renewal, used.request) == (True, None)


def test_an_unknown_choice_is_refused():
    view = read("static-official", discovery="guess")
    assert [(p.field, p.code) for p in view.problems] == [
        ("discovery", "choice_unknown")
    ]


def test_an_export_is_imported_as_the_same_definition():
    cluster = cluster_row("demo", version="3.6.17", options={"snapshot_count": 5000})
    shown = export_cluster("demo", "compose")
    view = read_import(shown.text, name="copy", hosts=("docker",))
    assert view.problems == ()
    cluster_request, made = view.request, cluster.to_spec()
    assert cluster_request.client_ports == tuple(m.client_port for m in made.members)
    assert cluster_request.peer_ports == tuple(m.peer_port for m in made.members)
    assert (cluster_request.cluster_token, cluster_request.version) == (
        "demo",
        "3.6.17",
    )
    assert cluster_request.options == COMPACTION | NARROW_CORS | cluster.options


def test_an_import_gets_the_defaults_for_which_its_file_has_no_setting():
    view = read("static-official")
    assert (view.request.tls, view.request.auto_defragment) == (False, True)
    assert view.request.options == COMPACTION | NARROW_CORS
    assert "auto_compaction_retention=1h" in view.changed[-1].text
    assert not read("static-official", auto_defragment=False).request.auto_defragment


def test_an_import_keeps_a_declined_compaction_and_the_default_cors():
    options = NARROW_CORS | {"auto_compaction_retention": "0"}
    cluster_row("demo", version="3.6.17", options=options)
    shown = export_cluster("demo", "compose")
    view = read_import(shown.text, name="copy", hosts=("docker",))
    assert (view.request.options, view.not_understood) == (options, ())
