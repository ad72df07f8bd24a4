"""Submitting the create form: errors, warnings, double submits and stale plans."""

import pytest

from clusters.core.etcd.topology import FIRST_CLIENT_PORT
from clusters.models import Cluster, Operation
from tests.support import builders

pytestmark = pytest.mark.usefixtures("docker")


def test_submitted_form_starts_an_operation(visitor):
    page = visitor.create(name="demo")
    operation = Operation.objects.get()
    assert (page.status, page.redirect_url) == (302, f"/operations/{operation.pk}/")
    assert (operation.kind, operation.cluster_name) == ("create", "demo")
    assert (operation.actor_name, operation.via) == ("ann", "form")
    assert operation.cluster.to_spec().members[0].client_port == FIRST_CLIENT_PORT


def test_aliases_are_prefilled_from_an_earlier_attempt(visitor):
    names = "etcd1=store, etcd1=kv, etcd2=store"
    visitor.create(name="demo", member_aliases=names)
    page = visitor.get(f"/clusters/new/?from={Operation.objects.get().pk}")
    assert page.root.id("id_member_aliases")["value"] == names


@pytest.mark.parametrize("names", ["store", "etcd9=store", "etcd1=etcd2", "etcd1="])
def test_invalid_aliases_are_a_field_error(visitor, names):
    page = visitor.create(name="demo", member_aliases=names)
    assert page.status == 422
    assert page.notes("member_aliases")
    assert not Cluster.objects.exists()


def test_every_advanced_field_reaches_the_definition(visitor):
    visitor.create(
        name="demo",
        size="3",
        other_version="3.5.36",
        cluster_token="etcd-cluster",
        member_names="n1, n2,n3",
        member_aliases="n1=store, n3=store n3=kv",
        client_ports="21001-21003",
        peer_ports="22001 22002;22003",
        network="shared",
        image="registry.local:5000/etcd:v3.5.36",
        keep_on_failure="on",
        **{
            "options.heartbeat_interval": "200",
            "options.election_timeout": "2000",
            "options.pre_vote": "false",
            "options.auto_compaction_mode": "periodic",
            "options.auto_compaction_retention": "1h",
        },
    )
    spec = Cluster.objects.get().to_spec()
    assert (spec.version, spec.token, spec.network) == (
        "3.5.36",
        "etcd-cluster",
        "shared",
    )
    assert [(m.name, m.client_port, m.peer_port) for m in spec.members] == [
        ("n1", 21001, 22001),
        ("n2", 21002, 22002),
        ("n3", 21003, 22003),
    ]
    assert [m.aliases for m in spec.members] == [("store",), (), ("store", "kv")]
    assert spec.image == "registry.local:5000/etcd:v3.5.36"
    assert dict(spec.options) == {
        "heartbeat_interval": 200,
        "election_timeout": 2000,
        "pre_vote": False,
        "auto_compaction_mode": "periodic",
        "auto_compaction_retention": "1h",
    }
    assert Operation.objects.get().keep


@pytest.mark.parametrize(
    ("field", "value", "words"),
    [
        ("name", "Bad_Name", "a-z, 0-9 and hyphens"),
        ("name", "new", "is reserved"),
        ("name", "", "a-z, 0-9 and hyphens"),
        ("size", "9", "Choose 1, 3, 5 or 7 members."),
        ("size", "many", "Enter a whole number."),
        ("hosts", "moon", "There is no host named moon."),
        ("other_version", "4.9.9", "is not a supported version"),
        ("member_names", "n1,n1,n2", "Two members are named n1"),
        ("member_names", "n1,n2", "Names: 2, members: 3. Enter one name per member."),
        ("client_ports", "70000,1,2", "70000"),
        ("client_ports", "one", "“one” is not a port."),
        ("peer_ports", "21001,21001,21002", "Port 21001 is listed twice."),
        ("bind_address", "here", "Use an IP address of the host"),
        ("image", "etcd:latest", "The tag “latest” can change"),
        ("network", "a b", "letters, digits, dots"),
        ("cluster_token", "a b", "letters, digits, dots"),
        ("options.heartbeat_interval", "1", "Use a whole number from 10 to 10000 ms"),
        ("options.heartbeat_interval", "fast", "Use a whole number from 10"),
        ("options.election_timeout", "100", "at least five times"),
        ("options.auto_compaction_retention", "soon", "Use a duration such as 1h"),
    ],
)
def test_invalid_value_is_a_field_error(visitor, field, value, words):
    page = visitor.create(**{field: value})
    assert page.status == 422
    assert words in page.notes(field)
    assert "Nothing was created." in page.root.id("refused").text
    assert page.root.id("refused").all("a", href=f"#notes-{field}")
    assert not Cluster.objects.exists()


def test_input_is_kept_after_an_error(visitor):
    page = visitor.create(name="Bad", cluster_token="t-9", size="5")
    assert page.root.id("id_name")["value"] == "Bad"
    assert page.root.id("id_name")["aria-invalid"] == "true"
    assert page.root.id("id_cluster_token")["value"] == "t-9"
    assert page.answers["size"] == ["5"]


def test_all_errors_are_reported_together(visitor):
    page = visitor.create(name="Bad", client_ports="one", size="4")
    assert page.notes("name")
    assert page.notes("client_ports")
    assert "I accept" in page.notes("size")


def test_taken_name_is_reported_while_typing(visitor):
    builders.cluster_row("demo")
    page = visitor.preview(name="demo")
    assert "A cluster named demo already exists" in page.notes("name")


def test_warning_must_be_accepted_with_a_checkbox(visitor):
    page = visitor.create(size="4")
    assert page.status == 422
    box = page.root.one("input", name="accept", value="size_even")
    assert not box.has("checked")
    words = page.notes("size")
    assert "With 4 members, the quorum is 3" in words
    assert "I accept: the cluster has an even number of members" in words
    assert "Accept this warning or change the value." in words
    assert "4 members of etcd" in page.root.id("plan").text
    assert not Cluster.objects.exists()


def test_accepted_warning_stays_checked_and_is_stored(visitor):
    shown = visitor.preview(size="4", accept="size_even")
    assert shown.root.one("input", name="accept").has("checked")
    page = visitor.create(name="demo", size="4", accept="size_even")
    assert page.status == 302
    assert Cluster.objects.get().accepted == ["size_even"]


def test_corrupting_release_must_be_accepted(visitor):
    builders.host_row("local", "process", versions=("3.5.1",))
    page = visitor.create(hosts="local")
    assert "can corrupt data if a member is killed" in page.notes("version")
    page = visitor.create(hosts="local", accept="release_corrupting")
    assert page.status == 302


@pytest.mark.parametrize(
    ("installed", "published", "label"),
    [
        ("3.5.1", ("3.7.4",), "Newest: 3.7.4"),
        ("3.5.16", ("3.7.4",), "Newest: 3.7.4"),
        ("3.6.4", ("3.7.4",), "Newest: 3.7.4"),
        ("3.5.36", ("3.7.4",), "Installed: 3.5.36"),
    ],
)
def test_a_published_release_replaces_a_default_with_data_loss_bugs(
    visitor, installed, published, label
):
    releases = {"versions": (installed,), "pullable": ("3.7.4",)}
    builders.host_row("local", "process", published=published, **releases)
    page = visitor.get("/clusters/new/?hosts=local")
    assert page.root.id("id_version").all("option")[0].text == label
    assert visitor.post("/clusters/new/", page.answers).status == 302
    assert Cluster.objects.get().version == label.split()[-1]


def test_a_default_that_changes_after_the_preview_is_a_changed_plan(visitor):
    releases = {"versions": ("3.5.16",), "pullable": ("3.7.4",)}
    host = builders.host_row("local", "process", published=("3.7.4",), **releases)
    answers = visitor.get("/clusters/new/?hosts=local").answers
    host.observation.facts["published"] = ["3.6.17"]
    host.observation.save()
    assert visitor.post("/clusters/new/", answers).status == 409


def test_double_submit_creates_one_operation(visitor):
    answers = visitor.answers(name="demo")
    first = visitor.post("/clusters/new/", answers)
    second = visitor.post("/clusters/new/", answers)
    assert first.redirect_url == second.redirect_url
    assert Operation.objects.count() == 1


def test_double_submit_with_explicit_ports_creates_one_operation(visitor):
    ports = {"client_ports": "21001-21003", "peer_ports": "22001-22003"}
    answers = visitor.answers(name="demo", **ports)
    first = visitor.post("/clusters/new/", answers)
    assert visitor.post("/clusters/new/", answers).redirect_url == first.redirect_url


def test_a_form_that_was_sent_and_then_changed_gets_a_new_key(visitor):
    answers = visitor.answers(name="demo")
    visitor.post("/clusters/new/", answers)
    page = visitor.post("/clusters/new/", answers, name="other")
    assert page.status == 409
    assert page.answers["key"] != answers["key"]
    assert page.root.id("id_name")["value"] == "other"
    assert visitor.post("/clusters/new/", page.answers).status == 302


def test_a_plan_that_changed_meanwhile_is_shown_with_the_difference(visitor):
    answers = visitor.answers(name="demo", cluster_token="keep-me", intent="plan")
    answers = visitor.post("/clusters/new/", answers).answers
    visitor.create(name="neighbour")
    page = visitor.post("/clusters/new/", answers)
    assert page.status == 409
    alert = page.root.id("refused").text
    assert "The plan has changed since it was shown." in alert
    first = FIRST_CLIENT_PORT
    assert f"client port was {first} is now {first + 20}" in alert
    assert f"127.0.0.1:{first + 20}" in page.root.id("plan").text
    assert page.root.id("id_cluster_token")["value"] == "keep-me"
    assert not Cluster.objects.filter(name="demo").exists()
    assert visitor.post("/clusters/new/", page.answers).status == 302


def test_edit_after_the_preview_is_not_a_stale_plan(visitor):
    answers = visitor.answers()
    page = visitor.post("/clusters/new/", answers, name="demo", size="5")
    assert page.status == 302
    assert Cluster.objects.get().size == 5


def test_invalid_hidden_fields_cause_no_server_error(visitor):
    answers = visitor.answers(name="demo")
    visitor.create(name="neighbour")
    for seen in ("{", "[1, {}]", '{"a": 1}', "", "[" * 5000):
        page = visitor.post("/clusters/new/", answers, seen=seen)
        assert page.status in {302, 409}
    nonsense = {"key": "x" * 500, "hosts": "\x00", "check": "nonsense"}
    page = visitor.post("/clusters/new/", answers, name="other", **nonsense)
    assert page.status == 422


def test_name_being_created_links_to_its_operation(visitor):
    builders.cluster_row("demo")
    running = builders.operation_row("demo")
    page = visitor.create(name="demo")
    assert page.status == 409
    assert "ann started create of demo" in page.root.id("refused").text
    assert page.root.all("a", href=f"/operations/{running.pk}/")
