"""Routes of whole clusters: create, import, connect, configure, take over, delete."""

# fmt: off
from tests.routes import given

from tests.routes.rows import (  # isort: skip
    ADMIN, CLUSTER_API, CLUSTER_PAGE, OPERATOR, UNAUDITED, VIEWER, External, Token,
    delete, form, get, patch, post, put, section,
)

COMPOSE_FILE = "services: {etcd1: {image: quay.io/coreos/etcd:v3.6.17}}"
_IMPORT = {"compose": COMPOSE_FILE, "name": "b"}
_CONNECT = {"endpoints": "http://127.0.0.1:9", "intent": "save"}
_HAND_OVER = {"confirm": "a", "accept": ["hand_over", "ca_keys_deleted"]}
_WINDOW = {"start": "1:00", "end": "2:00"}

row = section(CLUSTER_PAGE, external=External.NOT_MANAGED)
row("export/<slug:form>/", get(VIEWER))
row("export/<slug:form>/<str:file>", get(VIEWER), in_browser=False)  # a download
row("automatic-repair/", post(OPERATOR, "cluster.change", {"hands_off": "on"}),
    was="hands-off/")
row("replace-after/", post(OPERATOR, "cluster.change", {"minutes": 5}))
row("free-space-days/", post(OPERATOR, "cluster.change", {"days": 5}))

row = section(CLUSTER_PAGE, external=External.WORKS)
row("connection/",
    form(OPERATOR, "cluster.change_connection", _CONNECT, prepare=given.external))
row("", get(VIEWER))
row("members/", get(VIEWER))
row("security/", get(VIEWER))
row("activity/", get(VIEWER))
row("settings/", get(VIEWER))
row("connect/", get(VIEWER))
row("maintenance-window/",
    form(OPERATOR, "cluster.set_window", {"start": "1", "end": "2"}))
row("auto-defragment/",
    form(OPERATOR, "cluster.auto_defragment", {"accept": "disk_space_unknown"}))
row("protection/", post(OPERATOR, "cluster.protect", {"protected": "on"}))
row("delete/", form(OPERATOR, "cluster.delete"))
row("disconnect/", form(OPERATOR, "cluster.disconnect", _HAND_OVER))
row("take-over/", form(ADMIN, "cluster.take_over", {"confirm": "a"}),
    external=External.NO_CLUSTER)
row("accept-id/", post(OPERATOR, "cluster.accept_id", prepare=given.other_id))
row("accept-size/", post(OPERATOR, "cluster.accept_size", prepare=given.shrunk))
row("repair-commands/", get(VIEWER))
row("maintenance/",
    form(OPERATOR, "cluster.allow_maintenance", {"allowed": "on"},
        prepare=given.external))

row = section(CLUSTER_API, token=Token.TARGET, external=External.WORKS)
row("maintenance-window/", get(VIEWER),
    put(OPERATOR, "cluster.set_window", _WINDOW),
    delete(OPERATOR, "cluster.set_window"))
row("auto-defragment/", get(VIEWER),
    put(OPERATOR, "cluster.auto_defragment", {"enabled": False}))
row("connection/",
    patch(OPERATOR, "cluster.change_connection", {"endpoints": ["http://127.0.0.1:9"]},
        prepare=given.external))
row("", get(VIEWER),
    patch(OPERATOR, "cluster.change", {"hands_off": True},
        external=External.NOT_MANAGED),
    delete(OPERATOR, "cluster.delete", query="?confirm=a"))
row("protection/", put(OPERATOR, "cluster.protect", {"protected": True}))
row("disconnect/", get(VIEWER, external=External.NOT_MANAGED),
    post(OPERATOR, "cluster.disconnect", _HAND_OVER))
row("take-over/", post(ADMIN, "cluster.take_over", {"confirm": "a"}),
    token=Token.REFUSED, external=External.NO_CLUSTER)
row("accept-id/", post(OPERATOR, "cluster.accept_id", prepare=given.other_id))
row("accept-size/", post(OPERATOR, "cluster.accept_size", prepare=given.shrunk))
row("repair-commands/", get(VIEWER))
row("maintenance/", get(VIEWER),
    put(OPERATOR, "cluster.allow_maintenance", {"allowed": True},
        prepare=given.external))
row("example/", get(VIEWER), external=External.NOT_MANAGED)
row("export/", get(VIEWER), external=External.NOT_MANAGED)

row = section()
row("", get(VIEWER))
row("clusters/new/", get(VIEWER),
    post(OPERATOR, "cluster.create", {"name": "b", "size": 3, "hosts": "docker"}))
row("clusters/new/preview/", post(VIEWER, UNAUDITED))
row("clusters/new/check/", post(VIEWER, UNAUDITED))
row("clusters/new/check/<uuid:check_id>/", get(VIEWER))
row("clusters/import/", get(VIEWER), post(OPERATOR, "cluster.import", _IMPORT))
row("connect-cluster/", form(OPERATOR, "cluster.connect", _CONNECT))
row("clusters/import/preview/", post(VIEWER, UNAUDITED))
row("maintenance-window/",
    form(OPERATOR, "panel.set_window", {"start": "1", "end": "2"}))
row("takeover/", get(VIEWER), post(ADMIN, "panel.take_over"))

row = section("api/v1/", token=Token.REFUSED)
row("maintenance-window/",
    get(VIEWER, token=Token.FILTERED),
    put(OPERATOR, "panel.set_window", _WINDOW),
    delete(OPERATOR, "panel.set_window"))
row("clusters/",
    get(VIEWER, token=Token.FILTERED),
    post(OPERATOR, "cluster.create", {"name": "b"}))
row("external-clusters/",
    post(OPERATOR, "cluster.connect", {"name": "b", "endpoints": ["127.0.0.1:1"]}))
row("clusters/import/", post(OPERATOR, "cluster.import", _IMPORT))
row("checks/<uuid:check_id>/", get(VIEWER))
row("takeover/", get(VIEWER), post(ADMIN, "panel.take_over"))
