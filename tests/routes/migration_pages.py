"""Routes of the page of a migration."""

# fmt: off
from clusters.models import Cluster

from tests.routes.rows import (  # isort: skip
    CLUSTER_PAGE, OPERATOR, VIEWER, External, get, post, section,
)
from tests.web.migration.rows import finished, store_migration, store_source

_CUT_OVER = {"to": "a", "confirm": "a", "accept": "disables_authentication"}


def _source(_values):
    return {"name": store_source().name}


def _finished(_values):
    store_migration(store_source(), Cluster.objects.get(name="a"), **finished())


row = section(f"{CLUSTER_PAGE}migration/", external=External.WORKS)
row("", get(VIEWER))
row("rehearse/", post(OPERATOR, "migration.rehearse", {"to": "a"}, prepare=_source))
row("cut-over/",
    post(OPERATOR, "migration.cut_over", _CUT_OVER, prepare=_source))
row("copy-writes/",
    post(OPERATOR, "migration.copy_writes", {"revision": 92}, prepare=_finished))
row("end/",
    post(OPERATOR, "migration.end", {"accept": "late_writes_uncopied"},
         prepare=_finished))
row("conflict/",
    get(OPERATOR, "migration.read_conflict"),
    post(OPERATOR, "migration.keep", {"key": "/app/0.json"}, fills_form=False),
    query="?key=/app/0.json", prepare=_finished, in_browser=False)
