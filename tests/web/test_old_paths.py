"""Page paths of earlier releases keep working."""

import pytest
from django.urls import get_resolver

from clusters.models import Cluster
from tests import builders

CLUSTER = "clusters/<slug:name>"
MEMBER = f"{CLUSTER}/members/<str:member>"
OPERATION = "operations/<uuid:operation_id>"
RENAMED_PAGES = {
    f"{CLUSTER}/login/": f"{CLUSTER}/credentials/",
    f"{CLUSTER}/login/forget/": f"{CLUSTER}/credentials/remove/",
    f"{CLUSTER}/align/": f"{CLUSTER}/sync-members/",
    f"{CLUSTER}/hands-off/": f"{CLUSTER}/automatic-repair/",
    f"{MEMBER}/lead/": f"{MEMBER}/move-leader/",
    "snapshots/<uuid:snapshot_id>/prove/": "snapshots/<uuid:snapshot_id>/verify/",
    "places/": "destinations/",
    "places/new/": "destinations/new/",
    "places/<slug:name>/key/": "destinations/<slug:name>/key/",
    "places/<slug:name>/look/": "destinations/<slug:name>/check/",
    "places/<slug:name>/remove/": "destinations/<slug:name>/remove/",
    "stores/<slug:name>/look/": "stores/<slug:name>/check/",
    "tokens/<uuid:token_id>/burn/": "tokens/<uuid:token_id>/revoke/",
    f"{OPERATION}/take-back/": f"{OPERATION}/roll-back-member/",
}


@pytest.mark.parametrize(("old", "new"), RENAMED_PAGES.items())
def test_an_old_path_calls_the_same_view(old, new):
    patterns = get_resolver("clusters.web.urls").url_patterns
    views = {str(p.pattern): (p.callback, p.default_args) for p in patterns}
    assert views[old] == views[new]


def test_a_post_to_an_old_path_is_carried_out(visitor, docker):
    builders.cluster_row("demo")
    page = visitor.post("/clusters/demo/hands-off/", hands_off="on", generation="1")
    assert page.redirect_url == "/clusters/demo/"
    assert Cluster.objects.get().hands_off
