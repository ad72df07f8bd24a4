"""An unmanaged cluster is moved under management by the commands alone."""

import json
import re

from tests.scenarios.analyses import HOT_KEY, HotKey, run_command
from tests.scenarios.external.round_trip import READ_ALL, keys_of
from tests.support.external.external_etcd import running_etcd
from tests.support.tls.tls_clients import etcdctl
from tests.up.panels import until

UNCOPIED = "--accept late_writes_uncopied"


class Commands:
    """The command line of a panel."""

    def __init__(self, panel):
        self.panel = panel

    def run(self, line):
        return run_command(self.panel, f"etcdpanel {line}")

    def read(self, line):
        return json.loads(self.run(f"{line} --json"))

    def refusal(self, line):
        done = self.panel.panel.command(*line.split(), "--json", module="etcdpanel")
        assert done.returncode, done.stdout
        return json.loads(done.stdout)


def write_late_and_copy(commands, name, source, on_target):
    run, read = commands.run, commands.read
    on_target("put", "/app/both", "target")
    source.etcdctl("put", "/app/both", "late")
    source.etcdctl("del", "/app/gone")
    source.etcdctl("put", "/app/new", "late")
    until(lambda: len(read(f"show-migration {name}")["late_writes"]) == 3)
    until(lambda: "/app/new" in run("list-alerts --rule source_written --json"))

    preview = run(f"copy-late-writes {name} --dry-run")
    assert "Keys to copy: 2. To leave unchanged: 1." in preview
    assert not on_target("get", "/app/new")
    copied = commands.refusal(
        re.search(r"copy-late-writes .* --revision \d+", preview)[0]
    )
    assert (copied["code"], copied["uncopied"]) == ("keys_skipped", 1)
    assert {each["key"]: each["outcome"] for each in copied["keys"]} == {
        "/app/both": "changed_on_target",
        "/app/gone": "delete",
        "/app/new": "put",
    }
    assert on_target("get", "/app/", HOT_KEY).split() == [
        *("/app/both", "target", "/app/kept", "before", "/app/new", "late")
    ]


def reconnect_and_find_late_writes(commands, name, source):
    run, read = commands.run, commands.read
    source.etcdctl("put", "/app/unseen", "late")
    run(f"connect-cluster {name} --endpoints {source.urls[0]} --wait")
    assert "/app/unseen" in run(f"copy-late-writes {name} --dry-run")
    until(lambda: all(row["is_over"] for row in read("list-operations")))
    source.etcdctl("put", "/app/last", "late")
    run(f"disconnect-cluster {name} --confirm {name} {UNCOPIED} --wait")
    late = read(f"show-migration {name}-new")["late_writes"]
    assert [each["key"] for each in late] == ["/app/last", "/app/unseen"]


def test_cluster_moves_in_and_its_late_writes_follow(panel, name, tmp_path):
    target = f"{name}-new"
    migrate = f"migrate-cluster {name} --to {target} --wait"

    commands = Commands(panel)
    run, read, refusal = commands.run, commands.read, commands.refusal

    def on_target(*words):
        done = etcdctl("3.6", urls, None, *words)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def await_idle():
        """The panel backs up both clusters unasked."""
        until(lambda: all(row["is_over"] for row in read("list-operations")))

    with running_etcd(tmp_path, line="3.5") as source:
        for key in ("/app/both", "/app/gone", "/app/kept"):
            source.etcdctl("put", key, "before")
        run(f"connect-cluster {name} --endpoints {source.urls[0]} --wait")
        until(lambda: read(f"show-cluster {name}")["verdict"]["state"] == "healthy")

        prepared = read(f"{migrate} --prepare --host local")
        urls = prepared["client_urls"]
        assert len(urls) == 1
        await_idle()

        with HotKey(source.urls[0].removeprefix("http://")).writing() as writer:
            until(lambda: writer.accepted)
            assert "Expected write pause" in run(f"{migrate} --rehearse")
            refused = refusal(f"{migrate} --confirm {target}")
        assert refused["code"] == "source_changing", refused
        assert "/app/" in refused["explanation"] + "".join(refused["evidence"])
        assert not keys_of(on_target(*READ_ALL))

        before = source.etcdctl(*READ_ALL)
        printed = run(f"{migrate} --confirm {target}")
        assert "keys 4, leases 0, users 0, roles 0." in printed
        assert f"Endpoints of {target}: {urls[0]}" in printed
        assert f"Going back to {name} loses" in printed
        assert f"keeps the backups: etcdpanel disconnect-cluster {name}" in printed
        assert source.etcdctl(*READ_ALL) == before
        assert keys_of(on_target(*READ_ALL)) == keys_of(before)
        assert refusal(f"{migrate} --confirm {target}")["code"] == "migration_finished"

        write_late_and_copy(commands, name, source, on_target)

        await_idle()
        backups = {row["id"] for row in read(f"list-snapshots --cluster {name}")}
        run(f"disconnect-cluster {name} --confirm {name} {UNCOPIED} --wait")
        reconnect_and_find_late_writes(commands, name, source)

    assert backups
    assert backups <= {row["id"] for row in read("list-snapshots")}
    found = read(f"show-migration {target}")
    assert (found["stage"], found["is_source_connected"]) == ("finished", False)
    run(f"end-migration {target} {UNCOPIED}")
    assert refusal(f"show-migration {target}")["code"] == "no_migration"
