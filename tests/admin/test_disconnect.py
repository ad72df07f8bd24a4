"""The admin site's delete page only disconnects an external cluster."""

from clusters.core.external.members import ExternalMember
from clusters.models import Cluster, ExternalCluster, Operation
from tests.admin.conftest import delete_url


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
