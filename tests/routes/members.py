"""Routes of changes to a running cluster and its members."""

# fmt: off
from tests.routes import given

from tests.routes.rows import (  # isort: skip
    CLUSTER_API, CLUSTER_PAGE, OPERATOR, VIEWER, External, Token, delete, get, post,
    section,
)

row = section(CLUSTER_PAGE, external=External.MAINTENANCE)
row("compact/", get(VIEWER), post(OPERATOR, "cluster.compact"))
row("defragment/", get(VIEWER), post(OPERATOR, "cluster.defragment"))
row("clear-alarms/", get(VIEWER), post(OPERATOR, "cluster.clear_alarms"))
row("free-space/", get(VIEWER), post(OPERATOR, "cluster.free_space"))
row("members/<str:member>/move-leader/", get(VIEWER),
    post(OPERATOR, "member.move_leader"), was="members/<str:member>/lead/")

row = section(CLUSTER_API, token=Token.TARGET, external=External.MAINTENANCE)
row("compact/", post(OPERATOR, "cluster.compact"))
row("defragment/", post(OPERATOR, "cluster.defragment"))
row("clear-alarms/", post(OPERATOR, "cluster.clear_alarms"))
row("free-space/", post(OPERATOR, "cluster.free_space"))
row("members/<str:member>/move-leader/", post(OPERATOR, "member.move_leader"),
    was="members/<str:member>/lead/")

row = section(CLUSTER_PAGE, external=External.NOT_MANAGED)
row("fix-space/", get(VIEWER), post(OPERATOR, "cluster.fix_space", fills_form=False))
row("resize/", get(VIEWER), post(OPERATOR, "cluster.resize"))
row("spread/", get(VIEWER), post(OPERATOR, "member.move", prepare=given.second_host))
row("members/<str:member>/move/", get(VIEWER),
    post(OPERATOR, "member.move", prepare=given.second_host))
row("sync-members/", get(VIEWER),
    post(OPERATOR, "cluster.sync_members", prepare=given.stranger), was="align/")
row("restart/", get(VIEWER), post(OPERATOR, "member.restart"))
row("stop/", get(VIEWER), post(OPERATOR, "cluster.stop"))
row("start/", get(VIEWER), post(OPERATOR, "cluster.start", prepare=given.stopped))
row("upgrade/", get(VIEWER),
    post(OPERATOR, "cluster.upgrade", prepare=given.changed(version="3.5.36")))
row("downgrade/", get(VIEWER), post(OPERATOR, "cluster.downgrade"))
row("options/", get(VIEWER),
    post(OPERATOR, "cluster.change_options", {"options.log_level": "warn"},
        fills_form=False))
row("bind-address/", get(VIEWER),
    post(OPERATOR, "cluster.change_bind_address", {"bind_address": "127.0.0.2"},
        fills_form=False))
row("members/add/", get(VIEWER), post(OPERATOR, "member.add"))
row("members/<str:member>/replace/", get(VIEWER), post(OPERATOR, "member.replace"))
row("members/<str:member>/remove/", get(VIEWER), post(OPERATOR, "member.remove"))
row("members/<str:member>/stop/", get(VIEWER), post(OPERATOR, "member.stop"))
row("members/<str:member>/start/", get(VIEWER),
    post(OPERATOR, "member.start", prepare=given.stopped))
row("members/<str:member>/restart/", get(VIEWER), post(OPERATOR, "member.restart"))
row("adopt/", post(OPERATOR, "cluster.adopt_members", prepare=given.outdated))

row = section(CLUSTER_API, token=Token.TARGET, external=External.NOT_MANAGED)
row("members/",
    get(VIEWER, external=External.WORKS),
    post(OPERATOR, "member.add", {"accept": ["size_even"]}))
row("members/<str:member>/",
    delete(OPERATOR, "member.remove", query="?accept=size_even&confirm=etcd1"))
row("members/<str:member>/replace/",
    post(OPERATOR, "member.replace", {"accept": ["member_not_lost"]}))
row("members/<str:member>/stop/", post(OPERATOR, "member.stop"))
row("members/<str:member>/start/",
    post(OPERATOR, "member.start", prepare=given.stopped))
row("members/<str:member>/restart/", post(OPERATOR, "member.restart"))
row("members/<str:member>/move/",
    post(OPERATOR, "member.move", prepare=given.second_host))
row("spread/", post(OPERATOR, "member.move", prepare=given.second_host))
row("restart/", post(OPERATOR, "member.restart"))
row("stop/",
    post(OPERATOR, "cluster.stop", {"accept": ["breaks_quorum"], "confirm": "a"}))
row("start/", post(OPERATOR, "cluster.start", prepare=given.stopped))
row("upgrade/",
    post(OPERATOR, "cluster.upgrade", {"version": "3.6"},
        prepare=given.changed(version="3.5.36")))
row("downgrade/", post(OPERATOR, "cluster.downgrade", {"version": "3.6"}))
row("options/",
    post(OPERATOR, "cluster.change_options", {"options": {"log_level": "warn"}}))
row("bind-address/",
    post(OPERATOR, "cluster.change_bind_address", {"bind_address": "127.0.0.2"}))
row("fix-space/", post(OPERATOR, "cluster.fix_space"))
row("resize/", post(OPERATOR, "cluster.resize", {"size": 5}))
row("adopt/", post(OPERATOR, "cluster.adopt_members", prepare=given.outdated))
row("sync-members/", post(OPERATOR, "cluster.sync_members", prepare=given.stranger),
    was="align/")
