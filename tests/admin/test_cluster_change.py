"""The cluster change page: editable and read-only fields."""

import pytest

from clusters.core.text import say
from clusters.models import Cluster, Observation
from tests.admin.conftest import LIST, change_url


def test_definition_fields_are_read_only(root, idle):
    page = root.get(change_url(idle()))
    for name in ("name", "size", "version", "token", "options", "bind_address"):
        assert f'name="{name}"' not in page.html
    assert 'name="hands_off"' in page.html


def test_page_shows_members_and_their_status(root, idle):
    cluster = idle()
    facts = {"id": "ade526d28b1f92f7", "is_leader": True, "version": "3.7.4"}
    Observation.keep("started", facts, member=cluster.members.get(name="etcd1"))
    summary = {"what": {"text": "3 of 3 members healthy.", "params": {}}}
    Observation.keep("healthy", summary, cluster=cluster)
    text = root.get(change_url(cluster)).text
    assert "3 of 3 members healthy." in text
    assert "ade526d28b1f92f7" in text
    assert "(leader)" in text
    assert "(predicted)" in text
    assert "etcdctl --endpoints=127.0.0.1:23791" in text


def test_posted_read_only_fields_are_ignored(root, idle):
    cluster = idle()
    root.post(change_url(cluster), size=5, version="3.6.17")
    cluster.refresh_from_db()
    assert (cluster.size, cluster.version, cluster.generation) == (3, "3.7.4", 1)


def test_pausing_repair_goes_through_the_actions_layer(root, idle):
    cluster = idle()
    page = root.post(change_url(cluster), hands_off="on")
    assert page.redirect_url == LIST
    cluster.refresh_from_db()
    assert (cluster.hands_off, cluster.generation) == (True, 2)


@pytest.mark.parametrize(
    ("action", "becomes", "words"),
    [("take_hands_off", True, "paused"), ("put_hands_on", False, "resumed")],
)
def test_repair_can_be_paused_and_resumed_in_bulk(root, idle, action, becomes, words):
    chosen = [idle("a"), idle("b")]
    Cluster.objects.update(hands_off=not becomes)
    page = root.act(LIST, action, *chosen, follow=True)
    assert page.flash_messages == [
        ("success", f"Automatic repair {words}: a"),
        ("success", f"Automatic repair {words}: b"),
    ]
    assert set(Cluster.objects.values_list("hands_off", flat=True)) == {becomes}


def test_deleted_cluster_redirects(root, idle):
    cluster = idle()
    path = change_url(cluster)
    cluster.delete()
    assert root.get(path).status == 302


def test_page_shows_health_issues_and_their_remedies(root, idle):
    cluster = idle()
    note = {"code": "auth_on", "what": say("A login.").as_json(), "do": None}
    facts = {
        "what": say("It is full.").as_json(),
        "commands": ["etcdctl defrag"],
        "notes": [note | {"commands": []}],
        "drift": [say("connect etcd1").as_json()],
    }
    Observation.keep("degraded", facts, cluster=cluster)
    text = root.get(change_url(cluster)).text
    for words in ("It is full.", "etcdctl defrag", "A login.", "connect etcd1"):
        assert words in text


def test_list_action_accepts_a_changed_cluster_id(root, idle):
    moved, other = idle("a"), idle("b")
    Observation.keep("degraded", {"found_id": "abc"}, cluster=moved)
    page = root.act(LIST, "accept_ids", moved, other, follow=True)
    assert [kind for kind, _ in page.flash_messages] == ["success", "error"]
    assert page.flash_messages[0] == ("success", "Cluster ID of a: abc")
    moved.refresh_from_db()
    assert moved.etcd_id == "abc"
