"""Startup preparation: migrations, the first admin user and static files.

The only launcher module that uses Django. It runs in its own processes: `python -m
etcdpanel.up.prepare database static`.
"""

import fcntl
import gc
import hashlib
import importlib.util
import json
import os
import secrets
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

from etcdpanel import env
from etcdpanel import home as panel_home
from etcdpanel.home import ROOT, Home, write_private
from etcdpanel.up.console import EXIT_BAD_SETTING, print_error, say
from etcdpanel.up.schema_check import (
    APPLIED_MIGRATIONS,
    check_schema,
    exit_if_newer,
    list_migrations,
)

ADMIN = "admin"


def list_installed_packages() -> str:
    """List the installed packages with their versions, without importing them."""
    django = importlib.util.find_spec("django")
    folder = Path(str(django and django.origin)).parent.parent
    return " ".join(sorted(path.name for path in folder.glob("*.dist-info")))


def static_version() -> str:
    """Return a hash that changes when our static files or any package changes."""
    digest = hashlib.sha256(list_installed_packages().encode())
    sources = (*ROOT.glob("clusters/**/static/**/*"), ROOT / "etcdpanel/styles.py")
    for path in sorted(sources):
        if path.is_file():
            found = path.stat()
            digest.update(f"{path} {found.st_size} {found.st_mtime_ns}".encode())
    return digest.hexdigest()


def static_is_stale(home: Home) -> bool:
    try:
        stored = (home.static / ".version").read_text(encoding="utf-8")
    except OSError:
        return True
    has_manifest = (home.static / "staticfiles.json").exists()
    return stored != static_version() or not has_manifest


def collect_static(home: Home) -> None:
    from django.core.management import call_command

    # Web processes that share a home start at the same time.
    with (home.run / "static.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not static_is_stale(home):
            return
        version = static_version()
        # Clear the files of older versions, which would otherwise accumulate.
        call_command("collectstatic", interactive=False, clear=True, verbosity=0)
        # After a power loss, the version must not vouch for empty files.
        for path in home.static.rglob("*"):
            panel_home.sync(path)
        write_private(home.static / ".version", version)


def packages_version() -> int:
    """Return a 31-bit hash of the packages, any of which may add migrations.

    It is stored in SQLite's `user_version`, so it stays with the data it describes.
    """
    digest = hashlib.sha256(list_installed_packages().encode()).digest()
    return int.from_bytes(digest[:4]) >> 1


def database_is_ready(home: Home) -> bool:
    """Return whether SQLite is already prepared; ten times faster than migrating."""
    if env.secret("ETCDPANEL_DATABASE_URL") or not home.database.exists():
        return False
    read_only_uri = f"{home.database.as_uri()}?mode=ro"
    try:
        with closing(sqlite3.connect(read_only_uri, uri=True)) as db:
            ((version,),) = db.execute("PRAGMA user_version")
            ((has_users,),) = db.execute("SELECT EXISTS (SELECT 1 FROM auth_user)")
            applied = {name for (name,) in db.execute(APPLIED_MIGRATIONS)}
    except sqlite3.Error:
        return False
    exit_if_newer(applied)
    # Migrations may have been reverted for a downgrade to an older release.
    is_migrated = list_migrations() <= applied
    return version == packages_version() and is_migrated and bool(has_users)


def record_packages_version() -> None:
    from django.db import connection

    if connection.vendor == "sqlite":
        with connection.cursor() as cursor:
            cursor.execute(f"PRAGMA user_version = {packages_version()}")


def migrate() -> None:
    from django.core.management import call_command
    from django.db import connection

    from clusters.models import Host

    check_schema(connection)
    call_command("migrate", interactive=False, verbosity=0)
    Host.make_first()


def create_first_admin() -> dict[str, str]:
    """Create the admin if there are no users; never change an existing one."""
    from django.contrib.auth import get_user_model

    users = get_user_model().objects
    if users.exists():
        return {}
    configured_password = env.secret("ETCDPANEL_ADMIN_PASSWORD")
    password = configured_password or secrets.token_urlsafe(15)
    users.create_superuser(ADMIN, password=password)
    return {"created": ADMIN, "password": "" if configured_password else password}


def main(tasks: list[str]) -> None:
    check_settings()
    home = panel_home.from_environment()
    home.create()
    if "static" in tasks and static_is_stale(home):
        setup_django()
        collect_static(home)
    if "database" in tasks:
        report_admin(prepare_database(home), as_json="--json" in tasks)


def prepare_database(home: Home) -> dict[str, str]:
    """Migrate if necessary, and return the details of a newly created admin."""
    if database_is_ready(home):
        return {}
    setup_django()
    migrate()
    admin = create_first_admin()
    record_packages_version()
    return admin


def check_settings() -> None:
    """Load the settings, and report an invalid one without a traceback."""
    from django.core.exceptions import ImproperlyConfigured

    try:
        importlib.import_module("etcdpanel.settings")
    except ImproperlyConfigured as error:
        print_error(str(error))
        sys.exit(EXIT_BAD_SETTING)


def setup_django() -> None:
    import django

    os.environ.setdefault("DJANGO_SETTINGS_MODULE", "etcdpanel.settings")
    # Imports and migrations create millions of objects; scan them less often.
    gc.set_threshold(50_000)
    django.setup()


def report_admin(admin: dict[str, str], *, as_json: bool) -> None:
    """Print the admin's login as JSON for the launcher, or as text for a log."""
    if as_json:
        say(json.dumps(admin))
    elif admin:
        password = admin["password"] or "the one in ETCDPANEL_ADMIN_PASSWORD"
        say(f"First login: {admin['created']} / {password}  (shown only now)")


if __name__ == "__main__":
    main(sys.argv[1:])
