"""Routes of the keys in a cluster."""

# fmt: off
from django.core.files.base import ContentFile

from tests.routes import given

from tests.routes.rows import (  # isort: skip
    CANARY, CLUSTER_API, CLUSTER_PAGE, OPERATOR, UNAUDITED, VIEWER, External, Token,
    delete, form, get, post, put, section,
)

_KEY = {"key": "a", "prefix": "a", "value": CANARY}
_KEY |= {"mod_revision": 1, "revision": 1, "count": 1}
_SEARCHES = (
    post(VIEWER, UNAUDITED, {"name": "a"}),
    post(OPERATOR, "key.search", {"name": "a", "value": CANARY}),
)

row = section(f"{CLUSTER_PAGE}keys/", external=External.KEYS)
row("", get(VIEWER))
row("watch/", get(VIEWER))
row("leases/", get(VIEWER))
row("space/", get(VIEWER))
row("analyze/", post(VIEWER, UNAUDITED, {"snapshot": "latest"}),
    post(OPERATOR, "snapshot.take", {"snapshot": "new"}), external=External.WORKS)
row("key/", get(OPERATOR))
row("download/", get(OPERATOR))
row("new/", form(OPERATOR, "key.put", _KEY))
row("edit/", form(OPERATOR, "key.put", _KEY, query="?key=a&prefix=a"))
row("delete/", form(OPERATOR, "key.delete", _KEY, query="?key=a&prefix=a"))
row("delete-prefix/",
    form(OPERATOR, "key.delete_prefix", _KEY, query="?key=a&prefix=a"))
row("writes/",
    form(OPERATOR, "cluster.allow_key_writes", {"allowed": "on"},
        prepare=given.external))
row("import/", form(OPERATOR, "key.stage", {"file": ContentFile(b"a: 1", "a.yaml")}))
row("copy/", form(OPERATOR, "key.stage"))
row("delete-selected/",
    form(OPERATOR, "key.delete", {"selected": "1:a", "confirm": ""}))
# It needs etcd: see tests/browser/test_keys.py.
row("import/<slug:file_id>/",
    form(OPERATOR, "cluster.import_keys", {"intent": "import"},
        query="?prefix=&new_prefix=", prepare=given.staged), in_browser=False)
row("pane/", get(OPERATOR))
row("search/", get(VIEWER), *_SEARCHES)

row = section(f"{CLUSTER_API}keys/", token=Token.TARGET, external=External.KEYS)
row("", get(VIEWER),
    delete(OPERATOR, "key.delete_prefix", query="?prefix=a&count=1&revision=1"))
row("count/", get(VIEWER))
row("deletes/", get(VIEWER))
row("undo-delete/", post(OPERATOR, "cluster.restore_keys", {"deletes": "35"}))
row("search/", *_SEARCHES)
row("export/", get(OPERATOR))
row("import/", post(OPERATOR, "cluster.import_keys", {"a": CANARY}))
row("copy/", post(OPERATOR, "cluster.import_keys", {"prefix": "a"}))
row("leases/", get(VIEWER))
row("space/", get(VIEWER))
row("value/",
    get(OPERATOR, query="?key=a"),
    put(OPERATOR, "key.put", {"value": "x", "mod_revision": 0}, query="?key=a"),
    delete(OPERATOR, "key.delete", query="?key=a&mod_revision=1"))
row("history/", get(OPERATOR, query="?key=a"))
row("diff/", get(OPERATOR, query="?key=a&old=1"))
row("watch/", get(OPERATOR, query="?values=true"))
row("writes/", get(VIEWER),
    put(OPERATOR, "cluster.allow_key_writes", {"allowed": True},
        prepare=given.external))
