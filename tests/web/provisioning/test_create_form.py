"""The create form as it is first shown."""

import re

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from clusters.core.etcd.options import OPTIONS
from clusters.core.quantities import format_size
from tests.support import builders
from tests.web import discovery_builders


def test_form_is_prefilled_and_shows_its_plan(visitor, docker):
    page = visitor.get("/clusters/new/")
    assert page.status == 200
    assert page.root.id("id_name")["value"] == "cluster-1"
    plan = page.root.id("plan").text
    assert "3 members of etcd 3.7.4, survives 1 failure" in plan
    assert "etcd1" in plan
    assert "127.0.0.1:23791" in plan
    assert "https://etcd3:2380" in plan
    assert "cluster-1-net" in plan
    assert "quay.io/coreos/etcd:v3.7.4" in plan


def test_plan_omits_ids_and_the_token_and_folds_its_steps(visitor, docker):
    plan = visitor.preview(name="demo", cluster_token="etcd-cluster").root.id("plan")
    for words in ("ade526d28b1f92f7", "Cluster ID", "etcd-cluster"):
        assert words not in plan.text
    assert not plan.id("plan-steps").has("open")


def test_each_step_of_the_plan_has_its_cause(visitor, docker):
    plan = visitor.get("/clusters/new/").root.id("plan").text
    assert "Check docker – everything is checked before the first change" in plan
    assert "Create the network cluster-1-net – members reach one another" in plan
    assert "Start etcd1, etcd2, etcd3 – not running yet" in plan
    assert "Wait until all members of cluster-1 are healthy – all 3 members" in plan


def test_the_suggested_name_is_one_that_is_free(visitor, docker):
    builders.cluster_row("cluster-1")
    assert visitor.get("/clusters/new/").root.id("id_name")["value"] == "cluster-2"


def test_nothing_is_written_before_create_is_pressed(visitor, docker):
    from clusters.models import Cluster, Operation, PortLease

    visitor.get("/clusters/new/")
    visitor.preview(name="demo")
    visitor.post("/clusters/new/", visitor.answers(), intent="plan")
    for model in (Cluster, Operation, PortLease):
        assert not model.objects.exists()


@pytest.mark.parametrize(
    ("size", "survives"),
    [
        (1, "survives no failure"),
        (3, "survives 1 failure"),
        (5, "survives 2 failures"),
        (7, "survives 3 failures"),
    ],
)
def test_each_size_shows_its_fault_tolerance(visitor, docker, size, survives):
    root = visitor.get("/clusters/new/").root
    card = root.one("input", type="radio", value=str(size)).parent
    assert survives in card.text


def test_even_sizes_are_collapsed_with_an_explanation(visitor, docker):
    root = visitor.get("/clusters/new/").root
    even_sizes = root.one("input", type="radio", value="4").parent.parent.parent
    assert even_sizes.tag == "details"
    assert not even_sizes.has("open")
    assert "survives no more failures than the next smaller odd size" in even_sizes.text


def test_docker_host_is_preferred_over_processes(visitor, docker, local):
    assert visitor.get("/clusters/new/").answers["hosts"] == ["docker"]


def test_processes_are_chosen_when_no_engine_can_be_used(visitor, local):
    builders.host_row(
        "docker",
        usable=False,
        versions=(),
        code="socket_absent",
        reason=builders.say("No engine answers."),
        cure=builders.say("Start Docker."),
    )
    page = visitor.get("/clusters/new/")
    assert page.answers["hosts"] == ["local"]
    card = page.root.one("input", type="checkbox", value="docker")
    assert card.has("disabled")
    assert "No engine answers. Start Docker." in card.parent.text
    assert "cannot be used" in card.parent.text


def test_form_without_hosts_shows_a_notice_and_polls(visitor):
    page = visitor.get("/clusters/new/")
    assert "No hosts yet" in page.text
    assert "There are no hosts yet." in page.notes("hosts")
    assert page.root.id("plan")["data-again"] == "3"


def test_form_polls_while_a_host_is_unchecked(visitor, local):
    assert not visitor.get("/clusters/new/").root.id("plan").has("data-again")
    builders.host_row("docker", looked_at=False)
    page = visitor.get("/clusters/new/")
    assert page.root.id("plan")["data-again"] == "3"
    page = visitor.preview(hosts="local")
    assert page.root.id("plan")["data-again"] == "3"


def test_versions_are_those_of_the_chosen_hosts(visitor):
    builders.host_row("docker", versions=("3.5.36",), pullable=("3.7.4", "3.6.17"))
    builders.host_row("local", "process", versions=("3.5.1",))
    select = visitor.get("/clusters/new/").root.id("id_version")
    options = [option.text for option in select.all("option")]
    assert options == [
        "Newest: 3.7.4",
        "3.7.4 · will be downloaded",
        "3.6.17 · will be downloaded",
        "3.5.36 · installed",
    ]
    page = visitor.preview(hosts="local")
    options = [o.text for o in page.root.id("id_version").all("option")]
    assert options[1].startswith("3.5.1 · installed · can corrupt data")


def test_process_host_prefers_installed_versions(visitor):
    pullable = ("3.7.4", "3.6.17")
    builders.host_row("local", "process", versions=("3.5.36",), pullable=pullable)
    page = visitor.preview(hosts="local")
    options = [o.text for o in page.root.id("id_version").all("option")]
    assert options == [
        "Installed: 3.5.36",
        "3.5.36 · installed",
        "3.7.4 · will be downloaded",
        "3.6.17 · will be downloaded",
    ]
    assert "Fetch etcd" not in page.root.id("plan").text
    page = visitor.preview(hosts="local", version="3.7.4")
    assert "Fetch etcd 3.7.4 – not installed on local" in page.root.id("plan").text


def test_plan_pulls_a_missing_image(visitor):
    builders.host_row("docker", versions=(), pullable=("3.7.4",))
    plan = visitor.get("/clusters/new/").root.id("plan").text
    assert "Fetch etcd 3.7.4" in plan


def test_every_option_has_a_field_with_help_and_bounds(visitor, docker):
    root = visitor.get("/clusters/new/").root
    for name, option in OPTIONS.items():
        field = root.one(name=f"options.{name}")
        help_text = root.id(f"help-options.{name}").text
        assert str(option.help) in help_text
        assert root.one("label", **{"for": field["id"]}).text == option.flag
        if option.unit == "bytes":
            assert (
                f"{format_size(option.low)} … {format_size(option.high)}" in help_text
            )
        elif option.high:
            assert f"{option.low:,} … {option.high:,}" in help_text
            assert option.unit in field.parent.text


def settings_open(page):
    return page.root.id("settings").has("open")


@pytest.mark.parametrize(
    "given",
    [
        {"cluster_token": "t"},
        {"version": "3.6.17"},
        {"bootstrap": "dns_srv", "discovery.domain": "etcd.example.com"},
        {"options.heartbeat_interval": "200"},
        {"client_ports": "one"},
        {"version": "3.5.1"},  # warning not accepted yet
    ],
)
def test_settings_are_closed_until_one_is_filled_in_or_wrong(visitor, docker, given):
    assert not settings_open(visitor.get("/clusters/new/"))
    assert settings_open(visitor.get("/clusters/new/", **given))
    answers = visitor.answers(intent="plan")
    assert not settings_open(visitor.post("/clusters/new/", answers))
    assert settings_open(visitor.post("/clusters/new/", answers, **given))


def test_summary_line_describes_the_collapsed_settings(visitor, docker):
    def line(**changes):
        root = visitor.preview(**changes).root
        return [part.text for part in root.id("settings-line").all("span")]

    assert line() == [
        "etcd 3.7.4",
        "static member list",
        "automatic ports",
        "auto-compaction: 1h",
    ]
    assert line(version="3.6.17", client_ports="21001-21003", network="shared") == [
        "etcd 3.6.17",
        "static member list",
        "ports 21001-21003",
        "1 more setting",
        "auto-compaction: 1h",
    ]
    assert line(bootstrap="discovery_v3")[1] == "v3 discovery store"


def test_settings_are_open_when_prefilled_with_custom_values(visitor, docker):
    plain, own = (
        visitor.create(name=n, **c)
        for n, c in (("plain", {}), ("own", {"network": "shared"}))
    )
    ids = [page.redirect_url.split("/")[2] for page in (plain, own)]
    pages = [visitor.get("/clusters/new/", **{"from": i}) for i in ids]
    assert [settings_open(page) for page in pages] == [False, True]


def button(page):
    return page.root.id("create").one("button")


def test_the_button_names_what_it_creates(visitor, docker):
    assert "Create cluster-1" in button(visitor.get("/clusters/new/")).text
    assert "Create shop" in button(visitor.preview(name="shop")).text


def test_button_counts_and_links_the_blocking_problems(visitor, docker):
    page = visitor.preview(name="Bad")
    assert "Fix 1 problem to create" in button(page).text
    assert button(page)["data-fix"] == "notes-name"
    page = visitor.preview(name="Bad", size="4", client_ports="one")
    assert "Fix 3 problems to create" in button(page).text
    links = page.root.id("create").all("a")
    assert {(a["href"], a.text) for a in links} == {
        ("#notes-name", "Name"),
        ("#notes-size", "Members"),
        ("#notes-client_ports", "Client ports"),
    }
    page = visitor.preview(size="4", accept="size_even")
    assert "Create cluster-1" in button(page).text


def test_a_preview_reads_hosts_and_stores_once(visitor, docker):
    builders.host_row("local", "process")
    discovery_builders.managed()
    answers = visitor.answers()
    with CaptureQueriesContext(connection) as captured:
        assert visitor.post("/clusters/new/preview/", answers).status == 200
    # The query's own table: Django gives that of a subquery an alias such as U0.
    own_table = re.compile(r' FROM "clusters_(?!\w+" "?U\d)(.*)')
    reads = [
        found[1] for query in captured if (found := own_table.search(query["sql"]))
    ]
    for table in ('host" LEFT', 'portlease"', 'store" LEFT'):
        assert len([read for read in reads if read.startswith(table)]) == 1, table
    assert len(reads) <= 10
