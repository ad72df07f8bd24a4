"""Creating a cluster in the admin site."""

from threading import Barrier, Thread

import pytest
from django.db import connection

from clusters.core.etcd.default_options import NARROW_CORS
from clusters.models import Cluster, Member, Operation
from tests.admin.conftest import ADD, AdminClient


@pytest.fixture
def send(root, hosts):
    """Return a function that submits the add form, with optional field overrides."""

    def press(**changes):
        key = root.get(ADD).value_of("key")
        known = {"key": key, "name": "a", "size": 3, "bootstrap": "static"}
        return root.post(ADD, **{**known, "hosts": ["local"], **changes})

    return press


def test_form_creates_an_operation_and_redirects_to_it(send):
    page = send()
    operation = Operation.objects.get()
    assert page.redirect_url == f"/operations/{operation.pk}/"
    assert (operation.actor_name, operation.via) == ("root", "admin")
    assert Cluster.objects.get().name == "a"
    assert Member.objects.count() == 3


def test_every_advanced_field_reaches_the_definition(send):
    send(
        version="3.6.17",
        hosts=["docker"],
        cluster_token="etcd-cluster",
        member_names="x, y z",
        client_ports="23001,23002 23003",
        peer_ports="23011, 23012, 23013",
        image="mirror.example/etcd:v3.6.17",
        network="office",
        option_heartbeat_interval="50",
        option_pre_vote="false",
        option_auto_compaction_mode="periodic",
        option_auto_compaction_retention="1h",
        keep_on_failure="on",
    )
    cluster = Cluster.objects.get()
    assert (cluster.version, cluster.token) == ("3.6.17", "etcd-cluster")
    assert (cluster.image, cluster.network) == ("mirror.example/etcd:v3.6.17", "office")
    assert cluster.options == NARROW_CORS | {
        "heartbeat_interval": 50,
        "pre_vote": False,
        "auto_compaction_mode": "periodic",
        "auto_compaction_retention": "1h",
    }
    members = Member.objects.values_list("name", "client_port", "peer_port")
    assert list(members) == [
        ("x", 23001, 23011),
        ("y", 23002, 23012),
        ("z", 23003, 23013),
    ]
    assert Operation.objects.get().keep


@pytest.mark.parametrize(
    ("field", "value", "words"),
    [
        ("name", "Bad_Name", "Begin with a letter"),
        ("name", "new", "reserved"),
        ("size", "9", "Choose 1, 3, 5 or 7"),
        ("version", "3.9.9", "not a supported version"),
        ("member_names", "x,x,y", "Member names must be unique"),
        ("client_ports", "1,2", "Ports: 2, members: 3"),
        ("client_ports", "a,b,c", "is not a port"),
        ("bind_address", "here", "Use an IP address"),
        ("network", "office", "no network of their own"),
        ("option_heartbeat_interval", "1", "from 10 to 10000"),
        ("option_auto_compaction_retention", "soon", "1h or 30m"),
    ],
)
def test_invalid_value_is_a_field_error_and_writes_nothing(send, field, value, words):
    page = send(**{field: value})
    assert page.status == 200
    assert words in page.error_at(field)
    assert not Cluster.objects.exists()
    assert not Operation.objects.exists()


def test_collapsed_fieldset_with_an_error_is_expanded(send):
    page = send(client_ports="1,2")
    assert 'id="fieldset-0-1-heading"' in page.html
    advanced = page.html.split('id="fieldset-0-1-heading"')[0]
    assert advanced.count("<details>") == 0


def test_warning_can_be_accepted_with_a_checkbox(send):
    page = send(size=4, bind_address="0.0.0.0")
    assert "With 4 members, the quorum is 3" in page.error_at("size")
    assert page.boxes("accept") == ["size_even", "published_beyond_loopback"]
    page = send(size=4, bind_address="0.0.0.0", accept=page.boxes("accept"))
    assert page.redirect_url
    assert Cluster.objects.get().accepted == ["size_even", "published_beyond_loopback"]


def test_accepted_warning_keeps_its_checkbox_on_other_errors(send):
    page = send(size=4, name="Bad", accept=["size_even"])
    assert page.boxes("accept") == ["size_even"]
    assert not page.error_at("size")


def test_no_checkbox_is_shown_without_a_warning(root, hosts):
    assert root.get(ADD).boxes("accept") == []


def test_taken_name_is_a_field_error(send, idle):
    idle("a")
    assert "already" in send().error_at("name")
    assert Operation.objects.count() == 1


def test_name_being_created_reports_the_actor(send, ask):
    operation = ask("a")
    page = send()
    assert "(command) started create of a" in page.non_field_error
    assert f"/operations/{operation.pk}/" in page.html


def test_double_submit_creates_one_operation(send, root):
    key = root.get(ADD).value_of("key")
    ports = {"client_ports": "23001,23002,23003", "peer_ports": "23011,23012,23013"}
    first, second = send(key=key, **ports), send(key=key, **ports)
    assert first.redirect_url == second.redirect_url != ""
    assert Operation.objects.count() == 1


def test_reused_key_with_a_different_request_is_a_form_error(send, root):
    key = root.get(ADD).value_of("key")
    send(key=key)
    assert "idempotency key" in send(key=key, name="b").non_field_error
    assert Cluster.objects.count() == 1


def test_unusable_host_shows_the_reason(root, hosts):
    hosts[1].observation.facts |= {
        "usable": False,
        "versions": [],
        "reason": {"text": "Its socket is not there.", "params": {}},
    }
    hosts[1].observation.save()
    assert "docker (docker): Its socket is not there." in root.get(ADD).text


def test_host_label_shows_whether_etcd_is_available(root, hosts):
    observation = hosts[0].observation
    observation.facts |= {"versions": [], "pullable": ["3.7.4"]}
    observation.save()
    assert "local (process): etcd is downloaded" in root.get(ADD).text
    observation.facts |= {"pullable": []}
    observation.save()
    assert "local (process): no etcd installed" in root.get(ADD).text
    observation.delete()
    assert "local (process): not checked yet" in root.get(ADD).text


@pytest.mark.django_db(transaction=True)
def test_concurrent_creates_of_one_name_create_one_cluster(root, hosts):
    """The losing request gets a form error, not a server error."""
    start = Barrier(2)
    pages = []

    def press():
        person = AdminClient(root.user)
        key = person.get(ADD).value_of("key")
        start.wait()
        pages.append(
            person.post(
                ADD, key=key, name="a", size=3, bootstrap="static", hosts=["local"]
            )
        )
        connection.close()

    threads = [Thread(target=press) for _ in range(2)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert sorted(page.status for page in pages) == [200, 302]
    loser = next(page for page in pages if page.status == 200)
    assert loser.non_field_error or loser.error_at("name")
    assert Cluster.objects.count() == Operation.objects.count() == 1


def test_the_preview_lists_the_members_that_are_then_created(send):
    preview = send(_preview="1").text
    send()
    spec = Cluster.objects.get().to_spec()
    for member in spec.members:
        row = f"{spec.endpoint(member)} {spec.peer_url(member)} {spec.version}"
        assert row in preview


def test_the_preview_and_the_cluster_say_who_can_connect(send, root):
    assert "Any program or web page on the panel" in send(_preview="1").text
    opened = {"bind_address": "10.0.0.9", "_preview": "1"}
    assert "Anyone who can reach 10.0.0.9" in send(**opened).text
    assert "machine that reaches 10.0.0.9" in send(**opened, tls="on").text
    assert not Cluster.objects.exists()
    send(bind_address="10.0.0.9", tls="on")
    page = root.get(f"/admin/clusters/cluster/{Cluster.objects.get().pk}/change/")
    assert "machine that reaches 10.0.0.9" in page.text
