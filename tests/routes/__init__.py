"""One row for each route: what the tests of all routes send to it, and expect.

The rows are in the modules of `SUBJECTS`, and `rows.py` explains their notation.
"""

from importlib import import_module

from tests.routes.rows import OLD_PATHS, ROWS

SUBJECTS = (
    "migration_api",
    *("accounts", "backups", "clusters", "hosts", "keys"),
    *("members", "migration_pages", "monitoring", "operations", "security"),
)
for subject in SUBJECTS:
    import_module(f"{__name__}.{subject}")

CALLS = [call for calls in ROWS.values() for call in calls]

__all__ = ["CALLS", "OLD_PATHS", "ROWS"]
