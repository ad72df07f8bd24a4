"""Deleting clusters in the admin site, confirmed by typing their names."""

from clusters import actions
from clusters.models import Cluster, Operation
from tests.admin.conftest import COMMAND_ACTOR, LIST, delete_url


def confirmation_data(*clusters, **names):
    """Return the form data that confirms each cluster; `names` overrides the typed
    name.
    """
    answers = {"confirmed": "yes"}
    for cluster in clusters:
        answers[f"confirm_{cluster.pk}"] = names.get(cluster.name, cluster.name)
        answers[f"generation_{cluster.pk}"] = cluster.generation
    return answers


def clusters_being_deleted():
    found = Operation.objects.filter(kind="delete").order_by("cluster_name")
    return list(found.values_list("cluster_name", flat=True))


def test_page_lists_the_resources_to_delete(root, idle):
    text = root.get(delete_url(idle("a", host="docker"))).text
    assert "Member etcd1 on docker: container a-etcd1, volume a-etcd1-data" in text
    assert "ports 23791, 23801" in text
    assert "Network a-net" in text


def test_page_says_that_an_existing_network_is_kept(root, idle):
    text = root.get(delete_url(idle("a", host="docker", network="office"))).text
    assert "The network office is kept" in text
    assert "Network a-net" not in text


def test_confirmed_delete_redirects_to_its_operation(root, idle):
    cluster = idle()
    page = root.post(delete_url(cluster), **confirmation_data(cluster))
    operation = Operation.objects.get(kind="delete")
    assert page.redirect_url == f"/operations/{operation.pk}/"
    assert (operation.actor_name, operation.via) == ("root", "admin")
    assert Cluster.objects.filter(pk=cluster.pk).exists()


def test_wrong_name_is_a_field_error(root, idle):
    cluster = idle()
    page = root.post(delete_url(cluster), **confirmation_data(cluster, a="b"))
    assert "does not match" in page.error_at(f"confirm_{cluster.pk}")
    assert clusters_being_deleted() == []


def test_empty_name_is_a_field_error(root, idle):
    cluster = idle()
    page = root.post(delete_url(cluster), **confirmation_data(cluster, a=""))
    assert "Type the name" in page.error_at(f"confirm_{cluster.pk}")
    assert clusters_being_deleted() == []


def test_a_cluster_that_changed_meanwhile_is_not_deleted(root, idle):
    cluster = idle()
    actions.set_repair_paused(COMMAND_ACTOR, "a", hands_off=True)
    page = root.post(delete_url(cluster), **confirmation_data(cluster))
    assert any("changed since" in message for _, message in page.flash_messages)
    assert page.value_of(f"generation_{cluster.pk}") == "2"
    assert clusters_being_deleted() == []


def test_conflict_names_the_running_operation(root, idle):
    cluster = idle()
    actions.delete_cluster(COMMAND_ACTOR, "a", confirm="a")
    page = root.post(delete_url(cluster), **confirmation_data(cluster))
    assert any(
        "(command) started delete of a" in message for _, message in page.flash_messages
    )
    assert clusters_being_deleted() == ["a"]


def test_delete_during_create_cancels_the_create(root, ask):
    operation = ask()
    cluster = Cluster.objects.get()
    page = root.post(delete_url(cluster), **confirmation_data(cluster))
    assert page.redirect_url == f"/operations/{operation.pk}/"
    operation.refresh_from_db()
    assert operation.cancel_actor == "root"


def test_bulk_delete_asks_for_confirmation_first(root, idle):
    page = root.act(LIST, "delete_clusters", idle("a"), idle("b"))
    assert page.status == 200
    assert "Type a to confirm" in page.text
    assert "Type b to confirm" in page.text
    assert clusters_being_deleted() == []


def test_bulk_delete_skips_unconfirmed_clusters(root, idle):
    chosen = [idle("a"), idle("b"), idle("c")]
    answers = confirmation_data(*chosen, b="")
    page = root.act(LIST, "delete_clusters", *chosen, follow=True, **answers)
    assert clusters_being_deleted() == ["a", "c"]
    assert [level for level, _ in page.flash_messages] == ["success", "success"]
    assert "Requested: delete of a." in page.flash_messages[0][1]


def test_one_wrong_name_aborts_the_bulk_delete(root, idle):
    chosen = [idle("a"), idle("b")]
    page = root.act(
        LIST, "delete_clusters", *chosen, **confirmation_data(*chosen, b="a")
    )
    assert "Nothing was deleted" in page.error_at(f"confirm_{chosen[1].pk}")
    assert clusters_being_deleted() == []


def test_bulk_delete_reports_each_result(root, idle):
    chosen = [idle("a"), idle("b")]
    actions.delete_cluster(COMMAND_ACTOR, "a", confirm="a")
    page = root.act(
        LIST, "delete_clusters", *chosen, follow=True, **confirmation_data(*chosen)
    )
    assert [level for level, _ in page.flash_messages] == ["error", "success"]
    assert "started delete of a" in page.flash_messages[0][1]
    assert clusters_being_deleted() == ["a", "b"]


def test_bulk_delete_is_limited_to_twenty_clusters(root, idle):
    chosen = [idle(f"c-{number}") for number in range(21)]
    page = root.act(LIST, "delete_clusters", *chosen, follow=True)
    assert page.flash_messages == [("error", "Choose at most 20 clusters at a time.")]


def test_delete_is_recorded_in_the_admin_log(root, idle):
    cluster = idle()
    root.post(delete_url(cluster), **confirmation_data(cluster))
    assert root.user.logentry_set.get().object_repr == "a"
