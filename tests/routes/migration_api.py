"""REST routes of migrations."""

# fmt: off
from tests.routes import given
from tests.support.external.stored_migrations import store_migration

from tests.routes.rows import (  # isort: skip
    CLUSTER_API, OPERATOR, VIEWER, External, Token, delete, get, post, section,
)


def _finished(values):
    named = given.external(values)
    late = {"/a": {"revision": 9, "is_delete": False}}
    store_migration(named["name"], "a", late_writes=late, checked_revision=9)
    return named


_CUT_OVER = {"to": "a", "confirm": "a", "accept": ["disables_authentication"]}
_OVERWRITE = {"key": "/a", "decision": "overwrite", "fingerprint": "9-1000-0"}

row = section(f"{CLUSTER_API}migration/", token=Token.REFUSED, external=External.WORKS)
row("", get(VIEWER, token=Token.TARGET),
    delete(OPERATOR, "migration.end", query="?accept=late_writes_uncopied",
        prepare=_finished))
row("target/", get(VIEWER), token=Token.TARGET)
row("rehearsal/",
    post(OPERATOR, "migration.rehearse", {"to": "a"}, prepare=given.external))
row("cut-over/",
    post(OPERATOR, "migration.cut_over", _CUT_OVER, prepare=given.external))
row("late-writes/", get(OPERATOR),
    post(OPERATOR, "migration.copy_writes", {"revision": 9}, prepare=_finished))
row("late-writes/conflict/",
    get(OPERATOR, "migration.read_conflict", query="?key=/a", prepare=_finished),
    post(OPERATOR, "migration.overwrite", _OVERWRITE, prepare=_finished),
    external=External.KEYS)
