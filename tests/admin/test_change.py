"""What may change in a definition, and what only stands there."""

import pytest

from clusters import actions
from clusters.core.text import say
from clusters.models import Cluster, Observation
from tests.admin.conftest import ASKER, LIST, change_url


def test_the_definition_is_there_to_read_only(root, idle):
    page = root.get(change_url(idle()))
    for name in ("name", "size", "version", "token", "options", "bind_address"):
        assert f'name="{name}"' not in page.html
    assert 'name="hands_off"' in page.html


def test_its_members_and_how_they_are_stand_on_the_page(root, idle):
    cluster = idle()
    facts = {"id": "ade526d28b1f92f7", "is_leader": True, "version": "3.7.4"}
    Observation.keep("started", facts, member=cluster.members.get(name="etcd1"))
    verdict = {"what": {"text": "3 of 3 members healthy.", "params": {}}}
    Observation.keep("healthy", verdict, cluster=cluster)
    text = root.get(change_url(cluster)).text
    assert "3 of 3 members healthy." in text
    assert "ade526d28b1f92f7" in text
    assert "(leader)" in text
    assert "(predicted)" in text
    assert "etcdctl --endpoints=127.0.0.1:23791" in text


def test_other_values_that_are_sent_change_nothing(root, idle):
    cluster = idle()
    root.post(change_url(cluster), seen_generation=1, size=5, version="3.6.17")
    cluster.refresh_from_db()
    assert (cluster.size, cluster.version, cluster.generation) == (3, "3.7.4", 1)


def test_hands_off_is_set_through_the_desk(root, idle):
    cluster = idle()
    page = root.post(change_url(cluster), seen_generation=1, hands_off="on")
    assert page.redirect_url == LIST
    cluster.refresh_from_db()
    assert (cluster.hands_off, cluster.generation) == (True, 2)


def test_an_old_form_is_refused_with_what_differs(root, idle):
    cluster = idle()
    actions.set_repair_paused(ASKER, "a", hands_off=True)
    page = root.post(change_url(cluster), seen_generation=1)
    assert page.status == 200
    assert "changed since this form was opened" in page.non_field_error
    assert "generation: 2 (on your form: 1)." in page.non_field_error
    assert "automatic repair paused: yes." in page.non_field_error
    cluster.refresh_from_db()
    assert cluster.hands_off


def test_saving_once_more_after_the_difference_was_shown_is_meant(root, idle):
    cluster = idle()
    actions.set_repair_paused(ASKER, "a", hands_off=True)
    page = root.post(change_url(cluster), seen_generation=1)
    seen = page.value_of("seen_generation")
    assert root.post(change_url(cluster), seen_generation=seen).redirect_url
    cluster.refresh_from_db()
    assert not cluster.hands_off


@pytest.mark.parametrize(
    ("action", "becomes", "words"),
    [("take_hands_off", True, "paused"), ("put_hands_on", False, "resumed")],
)
def test_hands_off_is_set_for_several_at_once(root, idle, action, becomes, words):
    chosen = [idle("a"), idle("b")]
    Cluster.objects.update(hands_off=not becomes)
    page = root.act(LIST, action, *chosen, follow=True)
    assert page.told == [
        ("success", f"Automatic repair {words}: a"),
        ("success", f"Automatic repair {words}: b"),
    ]
    assert set(Cluster.objects.values_list("hands_off", flat=True)) == {becomes}


def test_a_cluster_that_is_gone_leads_back_to_the_list(root, idle):
    cluster = idle()
    path = change_url(cluster)
    cluster.delete()
    assert root.get(path).status == 302


def test_what_was_seen_stands_there_with_what_mends_it(root, idle):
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


def test_another_cluster_id_is_accepted_in_the_list(root, idle):
    moved, other = idle("a"), idle("b")
    Observation.keep("degraded", {"found_id": "abc"}, cluster=moved)
    page = root.act(LIST, "accept_ids", moved, other, follow=True)
    assert [kind for kind, _ in page.told] == ["success", "error"]
    assert page.told[0] == ("success", "Cluster ID of a: abc")
    moved.refresh_from_db()
    assert moved.etcd_id == "abc"
