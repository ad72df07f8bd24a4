"""The admin site's delete page only disconnects an external cluster."""

from clusters.core.external.members import ExternalMember
from clusters.models import Cluster, ExternalCluster, Operation
from tests import builders
from tests.admin.conftest import delete_url
from tests.web.migration.rows import finished, store_migration, store_source


def test_delete_page_offers_a_disconnect_that_threatens_no_data(root):
    cluster = Cluster.objects.create(name="prod", size=1, host_kind="external")
    members = [ExternalMember(id="1f", name="node-1").as_json()]
    ExternalCluster.objects.create(cluster=cluster, listed_members=members)

    text = root.get(delete_url(cluster)).text
    assert "Disconnect external clusters" in text
    assert "all its data" not in text

    form = {f"confirm_{cluster.pk}": "prod", f"generation_{cluster.pk}": 1}
    root.post(delete_url(cluster), **form)
    assert Operation.objects.get().kind == "disconnect"


def test_a_source_with_uncopied_writes_is_disconnected_with_a_warning(root):
    source = store_source()
    store_migration(source, builders.cluster_row("shop"), **finished())

    form = {f"confirm_{source.pk}": "old", f"generation_{source.pk}": 1}
    page = root.post(delete_url(source), follow=True, **form)

    assert Operation.objects.get().kind == "disconnect"
    assert "old has writes that were not copied" in page.text
