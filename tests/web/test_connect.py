"""Connect: the endpoints and examples for each client location."""

import pytest

from clusters.core.observed import HostFacts
from clusters.core.tls_state import INITIAL_TLS
from clusters.models import Observation, Restriction
from clusters.models.tls.authorities import create_authority
from clusters.queries.clusters.connection_examples import CLIENTS
from tests.management.conftest import manage
from tests.routes import given
from tests.support import builders
from tests.web.test_credentials import observe

__all__ = ["manage"]

PATH = "/clusters/demo/connect/"
REST = "/api/v1/clusters/demo/example/"
LOOPBACK = "127.0.0.1:20000,127.0.0.1:20001,127.0.0.1:20002"
NAMES = "demo-etcd1:2379,demo-etcd2:2379,demo-etcd3:2379"
OPEN = LOOPBACK.replace("127.0.0.1", "10.0.0.5")
AUTO_SYNC = "auto-sync off"


def chosen(root):
    (radio,) = (r for r in root.all("input", name="location") if r.has("checked"))
    return radio["value"]


def process_cluster(**fields):
    host = builders.host_row("local", "process")
    return builders.cluster_row("demo", host=host, **fields)


def test_the_cluster_page_only_links_to_the_content(visitor, docker):
    builders.cluster_row("demo")
    drawer = visitor.get("/clusters/demo/").root.id("connect")
    assert drawer.one("a")["href"] == PATH
    assert not drawer.all("pre")
    content = visitor.get(PATH, part="live").root.id("connect-content")
    assert content.id("endpoints-machine").text == LOOPBACK


def test_each_example_has_the_endpoints_of_its_location(visitor, docker):
    builders.cluster_row("demo")
    root = visitor.get(PATH).root
    assert chosen(root) == "machine"
    assert root.id("endpoints-machine").text == LOOPBACK
    assert root.id("endpoints-container").text == NAMES
    for client in CLIENTS:
        here = root.id(f"example-machine-{client}").text
        assert all(endpoint in here for endpoint in LOOPBACK.split(",")), client
        inside = root.id(f"example-container-{client}").text
        assert all(f"demo-etcd{n}" in inside for n in (1, 2, 3)), client
        assert "127.0.0.1" not in inside
    copied = [button["data-copy"] for button in root.all("button", cls="needs-script")]
    assert set(filter(None, copied)) == {block["id"] for block in root.all("pre")}


def test_a_container_is_told_how_to_join(visitor, docker):
    builders.cluster_row("demo").members.filter(name="etcd1").update(aliases=["store"])
    root = visitor.get(PATH).root
    assert chosen(root) == "container"
    assert "demo-net: external: true" in root.id("joining").text
    assert root.id("docker-run").text == "docker run --network demo-net IMAGE"
    assert "Also reachable as: http://store:2379" in root.id("location-container").text


def test_a_container_gets_the_certificate_files(visitor, docker):
    builders.cluster_row("demo", tls=INITIAL_TLS.as_json())
    root = visitor.get(PATH).root
    assert 'volumes: - ".:/client" working_dir: "/client"' in root.id("joining").text
    command = root.id("docker-run").text
    assert command.endswith('--volume "$PWD":/client \\ --workdir /client IMAGE')


def test_a_login_gets_its_variables_and_a_hint_about_the_key(visitor, docker):
    observe(builders.cluster_row("demo"), wants_login=True)
    root = visitor.get(PATH).root
    assert "--env ETCD_USER --env ETCD_PASSWORD" in root.id("docker-run").text
    assert 'environment: - "ETCD_USER" - "ETCD_PASSWORD"' in root.id("joining").text
    assert "replace hello with a key that" in root.id("connect-content").text


def test_a_container_shares_the_network_of_processes_on_loopback(visitor):
    process_cluster()
    root = visitor.get(PATH).root
    assert chosen(root) == "machine"
    assert 'network_mode: "host"' in root.id("joining").text
    assert root.id("docker-run").text == "docker run --network host IMAGE"
    assert "docker exec" not in root.text


def test_a_closed_location_has_its_reason_and_cure(visitor, docker):
    builders.cluster_row("demo")
    root = visitor.get(PATH).root
    tab = root.id("location-remote")
    assert "listen only on 127.0.0.1" in tab.text
    assert visitor.get(tab.one("a")["href"]).status == 200
    assert not tab.all("pre") + root.id("examples-remote").all("pre")
    assert "etcdpanel login" not in root.text


def test_a_viewer_gets_no_link_that_would_refuse(visitor, docker):
    cluster = builders.cluster_row("demo", tls=INITIAL_TLS.as_json())
    create_authority(cluster, 1)
    content = visitor.get(PATH).root.id("connect-content")
    assert visitor.get(content.one("a", cls="primary")["href"]).status == 200
    Restriction.objects.create(user=visitor.user)
    content = visitor.get(PATH).root.id("connect-content")
    assert [a["href"] for a in content.all("a")] == ["/help/guides/connect/"]
    assert "Change the bind address" in content.id("location-remote").text


def test_an_open_cluster_opens_on_another_machine(visitor):
    process_cluster(bind_address="10.0.0.5")
    root = visitor.get(PATH).root
    assert chosen(root) == "remote"
    assert root.id("endpoints-remote").text == OPEN
    assert root.id("exposure").text == (
        "Every machine that reaches 10.0.0.5 can connect to the members. Without TLS "
        "or authentication, each of them can read and write every key."
    )
    assert "etcdpanel login" in root.id("examples-remote").text
    assert AUTO_SYNC not in root.text


@pytest.mark.parametrize("security", ["tls", "password"])
def test_it_says_who_can_connect_with_any_security(visitor, docker, security):
    tls = {"tls": INITIAL_TLS.as_json()} if security == "tls" else {}
    observe(builders.cluster_row("demo", **tls), wants_login=security == "password")
    text = visitor.get(PATH).root.id("exposure").text
    who = "Only programs" if tls else "Any program or web page"
    assert text.startswith(f"{who} on the panel's machine")
    assert ("Mutual TLS" if tls else "Clients must authenticate") in text


def test_auto_sync_is_advised_against_where_it_would_lose_the_cluster(visitor, docker):
    cluster = builders.cluster_row("demo")
    assert AUTO_SYNC in visitor.get(PATH).root.id("location-container").text
    for member in cluster.members.all():
        member.advertised_host = f"demo-{member.name}"
        member.save()
    root = visitor.get(PATH).root
    assert AUTO_SYNC not in root.id("location-container").text
    assert "use_proxies" not in root.id("example-container-patroni").text
    assert AUTO_SYNC in root.id("location-machine").text
    assert "use_proxies: true" in root.id("example-machine-patroni").text


def test_the_shortcuts_need_no_etcdctl(visitor, docker):
    cluster = builders.cluster_row("demo")
    assert visitor.get(PATH).root.id("example-machine-panel").text == (
        "etcdpanel etcdctl demo put hello world && etcdpanel etcdctl demo get hello"
    )
    observe(builders.record_observations(cluster), wants_login=True)
    Observation.keep("unreachable", {}, member=cluster.members.get(name="etcd1"))
    assert visitor.get(PATH).root.id("example-machine-docker").text == (
        "docker exec -it demo-etcd2 etcdctl --user=root put hello world && "
        "docker exec -it demo-etcd2 etcdctl --user=root get hello"
    )


def test_the_container_tab_leads_with_the_applications_example(visitor, docker):
    builders.cluster_row("demo")
    first, second, *_ = visitor.get(PATH).root.id("examples-container").all("pre")
    assert first.text.startswith(f"etcdctl --endpoints={NAMES}")
    assert second.text.startswith("docker exec")


@pytest.mark.parametrize("tls", [False, True])
def test_a_viewer_gets_no_command_that_issues_a_certificate(visitor, docker, tls):
    builders.cluster_row("demo", tls=INITIAL_TLS.as_json() if tls else {})
    assert "etcdpanel etcdctl" in visitor.get(PATH).text
    Restriction.objects.create(user=visitor.user)
    assert ("etcdpanel etcdctl" in visitor.get(PATH).text) != tls


def test_a_panel_in_a_container_leads_with_docker_exec(visitor, docker):
    cluster = builders.cluster_row("demo")
    facts = HostFacts(usable=True, loopback_id="")
    Observation.keep("usable", facts.as_json(), host=cluster.members.first().host)
    root = visitor.get(PATH).root
    assert root.id("examples-machine").all("pre")[0].text.startswith("docker exec")
    assert "etcdpanel etcdctl" not in root.text


def test_processes_in_the_panels_container_are_offered_to_nobody_else(visitor):
    host = process_cluster().members.first().host
    facts = HostFacts(usable=True, in_panel_container=True)
    Observation.keep("usable", facts.as_json(), host=host)
    root = visitor.get(PATH).root
    assert "work only on the panel's container" in root.id("location-machine").text
    for tab in map(root.id, ("location-container", "location-remote")):
        assert "processes in the panel's container" in tab.text
        assert tab.one("a")["href"] == "/clusters/new/"


def test_an_unknown_address_links_to_the_host(visitor):
    process_cluster(bind_address="0.0.0.0")
    root = visitor.get(PATH).root
    assert chosen(root) == "machine"
    assert root.id("location-remote").one("a")["href"] == "/hosts/local/"


def test_the_command_prints_only_the_code_on_stdout(visitor, manage, docker):
    builders.cluster_row("demo")
    flags = ("--language", "Node.js", "--location", "Container")
    done = manage("show_cluster", "demo", *flags)
    shown = visitor.get(PATH).root.id("example-container-node").text
    assert " ".join(done.out.split()) == shown
    assert "only in containers on the network demo-net" in done.err
    assert AUTO_SYNC in done.err


@pytest.mark.parametrize(
    ("flag", "value", "message"),
    [
        ("--language", "cobol", "Choose one of: etcdctl, curl"),
        ("--location", "moon", "Choose one of: machine, container, remote."),
        ("--location", "remote", "etcdpanel cluster set demo --bind-address"),
    ],
)
def test_the_command_explains_a_missing_example(manage, docker, flag, value, message):
    builders.cluster_row("demo")
    done = manage("show_cluster", "demo", flag, value)
    assert (done.code != 0, done.out) == (True, "")
    assert message in done.err


def test_rest_has_the_same_examples(visitor, docker):
    observe(builders.cluster_row("demo"), wants_login=True)
    found = visitor.client.get(REST).json()
    assert (found["language"], found["location"]) == ("etcdctl", "machine")
    shown = visitor.get(PATH).root.id("example-machine-etcdctl").text
    assert " ".join(found["text"].split()) == shown
    refused = visitor.client.get(REST, {"language": "kube-apiserver"})
    assert refused.status_code == 400
    assert "cannot log in with a password" in refused.text


def test_the_command_has_the_json_of_rest(visitor, manage, docker):
    builders.cluster_row("demo")
    printed = manage("show_cluster", "demo", "--language=etcdctl", "--json").json()
    assert printed == visitor.client.get(REST).json()


def test_an_external_cluster_is_not_searched_for_applications(manage, db):
    given.external({})
    done = manage("show_cluster", "external", "--application=app")
    assert "is an external cluster" in done.err


def test_the_result_of_a_create_has_the_endpoints_for_containers(visitor, docker):
    builders.cluster_row("demo")
    created = builders.operation_row("demo", state="succeeded")

    root = visitor.get(f"/operations/{created.pk}/").root

    assert root.id("new-endpoints").text == LOOPBACK
    assert root.id("new-container-endpoints").text.replace("http://", "") == NAMES
