"""Routes of snapshots, restores and destinations."""

# fmt: off
from django.core.files.base import ContentFile

from tests.routes import given

from tests.routes.rows import (  # isort: skip
    ADMIN, CLUSTER_API, CLUSTER_PAGE, OPERATOR, UNAUDITED, VIEWER, External, Token,
    delete, form, get, patch, post, put, section,
)
from tests.support.etcd_files.samples import sample

_ACCEPT = {"accept": ["disables_authentication", "empties_cluster"]}
_IN_PLACE = {"way": "in_place", "confirm": "a", **_ACCEPT}
_FILE = ContentFile(sample(), "b.db")

row = section(CLUSTER_PAGE, external=External.WORKS)
row("backups/", get(VIEWER))
row("snapshots/take/", post(OPERATOR, "snapshot.take"))
row("snapshots/schedule/", form(OPERATOR, "snapshot.change_schedule", {"hours": 2}))
row("snapshots/point-in-time/",
    form(OPERATOR, "snapshot.rewind", {"revision": 1},
        prepare=given.with_timed_revision))
row("drill/", post(OPERATOR, "cluster.drill", prepare=given.at_destination))
row("changes/", get(VIEWER))
row("restore/",
    form(OPERATOR, "cluster.restore", {**_IN_PLACE, "shown": 1},
        prepare=given.with_timed_revision))
row("clone/", form(OPERATOR, "cluster.clone", {"name": "b", "size": 3}))
row("restore-keys/",
    form(OPERATOR, "cluster.restore_keys", {"which": "missing", "revision": 1},
        query="?prefix=a&snapshot={snapshot_id}"))
row("restore-keys/diff/", get(OPERATOR))
row("undo-restore/",
    form(OPERATOR, "cluster.undo_restore", _ACCEPT, prepare=given.restored),
    external=External.NOT_MANAGED)
row("recover/", form(OPERATOR, "cluster.recover", prepare=given.without_quorum),
    external=External.NOT_MANAGED)

row = section(CLUSTER_API, token=Token.TARGET, external=External.WORKS)
row("snapshots/", get(VIEWER), post(OPERATOR, "snapshot.take"))
row("drill/", get(VIEWER),
    post(OPERATOR, "cluster.drill", prepare=given.at_destination))
row("restore-window/", get(VIEWER))
row("clone/", post(OPERATOR, "cluster.clone", {"name": "b"}), token=Token.REFUSED)
row("restore/",
    post(OPERATOR, "cluster.restore_keys", {"at": "latest", "prefix": "a"}))
row("snapshots/schedule/", get(VIEWER),
    patch(OPERATOR, "snapshot.change_schedule", {"hours": 2}))
row("snapshots/<uuid:snapshot_id>/comparison/", get(OPERATOR), external=External.KEYS)
row("snapshots/<uuid:snapshot_id>/diff/", get(OPERATOR, query="?key=a"),
    external=External.KEYS)
row("snapshots/<uuid:snapshot_id>/restore-keys/",
    post(OPERATOR, "cluster.restore_keys", {"prefix": "a", "revision": 1}),
    external=External.KEYS)
row("undo-restore/",
    post(OPERATOR, "cluster.undo_restore", {"confirm": "a", **_ACCEPT},
        prepare=given.restored), external=External.NOT_MANAGED)
row("recover/",
    post(OPERATOR, "cluster.recover", {"confirm": "a"}, prepare=given.without_quorum),
    external=External.NOT_MANAGED)

row = section("snapshots/")
row("", get(VIEWER))
row("<uuid:snapshot_id>/restore-keys/", get(OPERATOR))
row("upload/", form(OPERATOR, "snapshot.upload", {"file": _FILE}))
row("<uuid:snapshot_id>/pin/", post(OPERATOR, "snapshot.pin", {"pinned": "on"}))
row("<uuid:snapshot_id>/delete/", form(OPERATOR, "snapshot.delete"))
row("<uuid:snapshot_id>/verify/", post(OPERATOR, "snapshot.verify"),
    was="<uuid:snapshot_id>/prove/")
row("<uuid:snapshot_id>/restore/",
    form(OPERATOR, "cluster.restore", _IN_PLACE))
row("<uuid:snapshot_id>/restore-commands/", get(VIEWER))
row("<uuid:snapshot_id>/fetch/",
    post(OPERATOR, "snapshot.fetch", prepare=given.at_destination))

row = section("api/v1/snapshots/", token=Token.TARGET)
row("",
    get(VIEWER, token=Token.FILTERED),
    post(OPERATOR, "snapshot.upload", sample(), query="?name=b", token=Token.REFUSED))
row("<uuid:snapshot_id>/", get(VIEWER),
    patch(OPERATOR, "snapshot.pin", {"pinned": True}),
    delete(OPERATOR, "snapshot.delete"))
# The file contains all of a cluster's data.
row("<uuid:snapshot_id>/file/", get(OPERATOR, "snapshot.download"))
row("<uuid:snapshot_id>/restore/",
    post(OPERATOR, "cluster.restore", {"confirm": "a", "in_place": True, **_ACCEPT}))
row("<uuid:snapshot_id>/restore-commands/", get(VIEWER))
row("<uuid:snapshot_id>/fetch/",
    post(OPERATOR, "snapshot.fetch", prepare=given.at_destination))
row("<uuid:snapshot_id>/verify/", post(OPERATOR, "snapshot.verify"),
    was="<uuid:snapshot_id>/prove/")

row = section()
row("drills/", get(VIEWER))
row("drills/<uuid:drill_id>/", get(VIEWER))
row("destinations/<slug:name>/drill-schedule/",
    form(OPERATOR, "destination.schedule_drills", {"weekly_drill": "yes"}))
row("destinations/", get(VIEWER), was="places/")
row("destinations/new/",
    form(OPERATOR, "destination.add",
        {"name": "b", "address": "/backups/b", "encrypt": "no"}), was="places/new/")
row("destinations/<slug:name>/key/", form(OPERATOR, "destination.change_key"),
    was="places/<slug:name>/key/")
row("destinations/<slug:name>/check/", post(VIEWER, UNAUDITED),
    was="places/<slug:name>/look/")
row("destinations/<slug:name>/key-approval/",
    form(ADMIN, "destination.approve", {"approved": "yes"}))
row("destinations/<slug:name>/archive-approval/",
    form(ADMIN, "destination.approve_archives", {"approved": "yes"}))
row("destinations/<slug:name>/repair/", form(OPERATOR, "destination.repair"))
row("destinations/<slug:name>/remove/", form(OPERATOR, "destination.remove"),
    was="places/<slug:name>/remove/")

row = section("api/v1/drills/", token=Token.FILTERED)
row("", get(VIEWER))
row("export/", get(VIEWER))

row = section("api/v1/", token=Token.REFUSED)
row("destinations/<str:name>/drill-schedule/", get(VIEWER),
    put(OPERATOR, "destination.schedule_drills", {"weekly_drill": True}))
row("destinations/<str:name>/key-approval/",
    put(ADMIN, "destination.approve", {"approved": True}))
row("destinations/<str:name>/archive-approval/",
    put(ADMIN, "destination.approve_archives", {"approved": True}))
row("destinations/", get(VIEWER),
    post(OPERATOR, "destination.add",
        {"name": "b", "address": "/a", "encryption": False}),
    was="places/")
row("destinations/<str:name>/", get(VIEWER),
    patch(OPERATOR, "destination.change_key", {"access_key": "a", "secret_key": "a"}),
    delete(OPERATOR, "destination.remove", query="?confirm=a"),
    was="places/<str:name>/")
row("destinations/<str:name>/repair/", get(VIEWER),
    post(OPERATOR, "destination.repair"))
row("destinations/<str:name>/check/", post(VIEWER, UNAUDITED),
    was="places/<str:name>/look/")
