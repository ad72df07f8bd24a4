"""What each first start of a panel, and each suite, does again, done once for a run.

The tables and the static files take as long as all the rest of a start. Tests of the
first start itself begin with an empty home.
"""

import os
import shutil
import sqlite3
import subprocess
import sys
import uuid
from contextlib import closing
from pathlib import Path

from etcdpanel.home import ROOT, Home

VARIABLE = "ETCDPANEL_TEST_PREPARED"
TABLES = "tables.sqlite3"
TOKEN = "token-of-tests"
# Of the user admin of each panel.
PASSWORD = "correct horse battery staple"


def prepare(folder: Path) -> None:
    """Fill a folder, and let all tests that are started from here on find it."""
    own = {"ETCDPANEL_HOME": str(folder), "ETCDPANEL_ADMIN_PASSWORD": PASSWORD}
    environment = {**os.environ, **own}
    environment.pop("ETCDPANEL_DATABASE_URL", None)

    def run(*command: str) -> str:
        words = [sys.executable, *command]
        done = subprocess.run(
            words,
            env=environment,
            cwd=ROOT,
            check=True,
            stdout=subprocess.PIPE,
            text=True,
        )
        return done.stdout

    Home(folder).create()
    run("manage.py", "migrate")
    shutil.copy(Home(folder).database, folder / TABLES)
    run("-m", "etcdpanel.up.prepare", "database", "static")
    command = ("manage.py", "create_token", "--user", "admin", "--name", "tests")
    (folder / TOKEN).write_text(run(*command).strip())
    os.environ[VARIABLE] = str(folder)


def put_tables(database: str) -> bool:
    """Put a database there that has all tables and what migrations write, if there is
    one; the panel's own has a first user and hosts as well."""
    source = os.environ.get(VARIABLE)
    if not source:
        return False
    shutil.copy(Path(source) / TABLES, database)
    return True


def prepared(home: Path) -> Path:
    """The same folder, with what was prepared, unless it is there already."""
    source = os.environ.get(VARIABLE)
    if source and not home.exists():
        made, own = Home(Path(source)), Home(home)
        home.mkdir(parents=True)
        shutil.copy(made.database, own.database)
        shutil.copy(made.path / TOKEN, own.path)
        shutil.copytree(made.static, own.static, copy_function=os.link)
        with closing(sqlite3.connect(own.database)) as database, database:
            # Each panel leaves alone what has another one's mark.
            mark = uuid.uuid4().hex
            database.execute("UPDATE clusters_installation SET id = ?", [mark])
    return home


def token_of(home: Path) -> str:
    """One of the user admin, if the home was prepared and its database is used."""
    kept = home / TOKEN
    return kept.read_text() if kept.exists() else ""
