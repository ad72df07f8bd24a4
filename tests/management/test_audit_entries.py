"""Every command that changes something leaves an audit entry, and none leaks a secret.

Each runs with its first example. If a new command fails here although its action is
audited, the example did not reach the action: give it a row in `ARGUMENTS`.
"""

import io
import shlex
from contextlib import suppress
from dataclasses import replace

import pytest
from django.contrib.auth.models import User
from django.core import serializers
from django.core.management import call_command, load_command_class

from clusters.core.external.settings import ConnectionSettings
from clusters.core.spec import HostKind
from clusters.management.terminal.current import use_terminal
from clusters.management.terminal.local import LocalTerminal
from clusters.models import Cluster, ExternalCluster
from clusters.models.operation import Via
from tests.management.test_remote_access import COMMANDS, LOCAL, READS
from tests.routes.clusters import COMPOSE_FILE
from tests.routes.rows import CANARY
from tests.support.accounts.limited_tokens import token_actor
from tests.web.audit.objects import dump_state, rolled_back
from tests.web.audit.test_every_route import parameters  # noqa: F401 (a fixture)

EXEMPT = {
    *READS - {"export_cluster", "export_client_access"},  # these two can give out keys
    *("list_channels", "list_deliveries", "show_heartbeat"),
    *("list_users", "show_user", "list_api_tokens"),
    "diagnose",  # it only reads
    "repair",  # it runs without a panel, and so without an audit log
    "reconcile",  # it continues operations that have their entries
    "restore_panel",  # it needs an empty database: see test_panel_archives.py
}
CHANGING = sorted({*COMMANDS, *LOCAL} - EXEMPT)
# These reach their audited action only after a worker has examined the cluster. They
# too must not change rows without an entry.
NEED_A_WORKER = {"connect_cluster"}
# The names in the examples, and those of the stored objects
NAMES = {
    **dict.fromkeys(("shop", "k8s", "prod", "offsite", "s3"), "a"),
    **dict.fromkeys(("db1", "m1"), "spare"),
    **dict.fromkeys(("ann", "bob", "admin"), "app"),
    "1f3a9c2e": "{snapshot_id}",
    "3f2a9c1e": "{silence_id}",
    "pnl_0123456789a": "{key}",
    "etcd-discovery": "registry",
}
ARGUMENTS = {
    "add_destination": "b /backups/b --passphrase-file key.txt",
    "add_host": "b --kind process --worker b",
    "add_user": "b",
    "backup_panel": "panel.archive --passphrase-file key.txt",
    "change_connection": "external --endpoints 127.0.0.1:9",
    "confirm_api_tokens": "unknown",
    "connect_cluster": "b --endpoints 127.0.0.1:9",
    "create_cluster": "b",
    "disconnect_cluster": "external --confirm external",
    "drain_host": "docker",
    "export_cluster": "a --keys",
    "import_cluster": "compose.yml --name b",
    "import_keys": "a keys.yaml",
    "migrate_cluster": "external --to b --prepare",
    "remove_member": "a etcd3",
    "schedule_snapshots": "a --every 2h",
}


class ImpatientTerminal(LocalTerminal):
    """Types the secret at any prompt, and presses Ctrl-C instead of waiting."""

    def read_line(self):
        return f"{CANARY}\n"

    def wait(self, _seconds):
        raise KeyboardInterrupt

    def is_output_closed(self):
        return True


def arguments_of(name, command, objects):
    example = shlex.split(command.examples[0])
    words = [NAMES.get(word, word) for word in example if word != "--dry-run"]
    given = shlex.split(ARGUMENTS[name]) if name in ARGUMENTS else words
    return [word.format(**objects) for word in given]


def find_problem(name, actor, objects, before):
    command, output = load_command_class("clusters", name), io.StringIO()
    if name not in LOCAL:
        command.actor = actor
    arguments = arguments_of(name, command, objects)
    with rolled_back() as result, use_terminal(ImpatientTerminal()):
        with suppress(SystemExit):
            call_command(command, *arguments, stdout=output, stderr=output)
        has_written = dump_state() != before
    entries = result.entries
    if not entries and name not in NEED_A_WORKER:
        return f"it left no entry: {output.getvalue()}"
    if CANARY in serializers.serialize("json", entries):
        return "an entry contains a secret"
    done = "started" if name == "test_channel" else "succeeded"  # its result follows
    if has_written and all(entry.outcome != done for entry in entries):
        return "it changed rows without an entry of success"
    if name not in LOCAL and any(entry.user_name != actor.name for entry in entries):
        return "an entry does not name the user"
    return ""


@pytest.fixture
def _inputs(db, tmp_path, monkeypatch, settings):
    settings.PANEL_SECRET_KEY_FILE = None  # so that no file is replaced
    settings.SECRET_KEY_FALLBACKS = ["an earlier key"]
    cluster = Cluster.objects.create(
        name="external", size=1, host_kind=HostKind.EXTERNAL, etcd_id="c1"
    )
    external = ExternalCluster(cluster=cluster)
    external.set_settings(ConnectionSettings(endpoints=("http://127.0.0.1:9",)))
    external.save()
    monkeypatch.chdir(tmp_path)
    (tmp_path / "keys.yaml").write_text(f"a: {CANARY}")
    (tmp_path / "clusters.yaml").write_text("clusters: [name: b]")
    (tmp_path / "compose.yml").write_text(COMPOSE_FILE)
    (tmp_path / "key.txt").write_text(CANARY)
    (tmp_path / "url.txt").write_text(f"http://127.0.0.1:9/other/{CANARY}")


@pytest.mark.usefixtures("_inputs")
def test_every_changing_command_leaves_an_entry(parameters):  # noqa: F811
    actor = replace(token_actor(User.objects.create_superuser("root")), via=Via.COMMAND)
    before = dump_state()

    problems = {
        name: find_problem(name, actor, parameters, before) for name in CHANGING
    }

    found = [f"{name}: {problem}" for name, problem in problems.items() if problem]
    assert not found, "\n".join(found)
