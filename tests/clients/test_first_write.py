"""A new application's block and command write its first key, on real etcd."""

import os
import shlex
import stat
import subprocess
import sys
from pathlib import Path
from tempfile import mkdtemp

import pytest

from etcdpanel.home import ROOT
from tests.clients.examples import LINE, Shell
from tests.clients.pages import read_blocks
from tests.clients.test_examples import (  # noqa: F401 (fixtures)
    ANY,
    Cluster,
    driven,
    machines,
    running_cluster,
    work,
)
from tests.scenarios.changes import submit_and_wait
from tests.scenarios.panels import is_healthy, ports, unique
from tests.support import dependencies
from tests.support.tls.tls_clients import COMMAND_SECONDS

# ruff: noqa: F811 (fixtures)

PREFIX = "-$(touch x) `id` '\"!订单/"


def run(script, folder, shell="sh", **variables):
    """Return all output of a shell whose PATH has no etcdctl."""
    done = subprocess.run(
        [shell],
        input=script,
        cwd=folder,
        env={"PATH": os.defpath, **variables},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=COMMAND_SECONDS,
        check=False,
    )
    return done.stdout


def etcdpanel(driven, folder, line):
    """Run a command as a remote client does."""
    return run(
        f"{shlex.quote(sys.executable)} -m etcdpanel {line}",
        folder,
        ETCDPANEL_URL=f"http://127.0.0.1:{driven.panel.port}",
        ETCDPANEL_TOKEN=driven.token,
        HOME=str(folder),
        PYTHONPATH=str(ROOT),
    )


def add_on_page(cluster, location, name, **fields):
    path = f"{cluster.path}auth/add-application/"
    blocks = read_blocks(cluster.driven, path, {"name": name, **fields})
    return blocks[f"first-write-{location}"]


def test_orders_cannot_read_the_keys_of_billing(driven, tmp_path):
    name = unique("shop")
    with running_cluster(
        driven, name, "local", size=1, tls=True, **ports(1)
    ) as cluster:
        commands = {}
        for application in ("billing", "orders"):
            printed = etcdpanel(
                driven, tmp_path, f"application add {name} {application}"
            )
            commands[application] = printed.partition("write its first key:\n")[2]
            assert run(commands[application], tmp_path) == "OK\n", printed

        for call in ("get /billing/hello", "get '' --prefix", "put /billing/x y"):
            other = commands["orders"].replace("put /orders/hello world", call)
            assert "permission denied" in run(other, tmp_path)
        read = etcdpanel(driven, tmp_path, f"etcdctl {name} get /billing/hello")
        assert read == "/billing/hello\nworld\n"
        assert cluster.count_keys() == 2
        submit_and_wait(driven, "POST", f"{cluster.path}snapshots/")
        driven.await_check(name, is_healthy)


def test_a_key_written_a_moment_ago_keeps_authentication_off(driven, tmp_path):
    name = unique("shop")
    with running_cluster(driven, name, "local", size=1, tls=True, **ports(1)):
        assert etcdpanel(driven, tmp_path, f"etcdctl {name} put k v") == "OK\n"

        refused = etcdpanel(driven, tmp_path, f"application add {name} app")

        assert "the cluster has keys" in refused
        assert not driven.get(f"/clusters/{name}/auth/")["enabled"]


@pytest.mark.parametrize(
    ("host", "login"), [("docker", "certificate"), ("local", "password")]
)
def test_the_block_writes_from_each_location(driven, machines, work, host, login):
    wanted = {"size": 1, "tls": True, "bind_address": ANY, **ports(1)}
    with running_cluster(driven, unique("shop"), host, **wanted) as cluster:
        for location in ("machine", "container"):
            folder, prefix = Path(mkdtemp(dir=work)), PREFIX + location + "/"
            block = add_on_page(cluster, location, location, prefix=prefix, login=login)

            output = run(block, folder, DOCKER_HOST=dependencies.engine("old"))

            assert output.endswith("OK\n"), output
            assert cluster.count_writes(f"{prefix}hello") == 1
            modes = [stat.S_IMODE(file.stat().st_mode) for file in folder.iterdir()]
            assert modes == [0o600] * (4 if login == "password" else 3)
            assert "OK" not in run(block, folder)  # it replaces no file

        block = add_on_page(cluster, "remote", "remote", login=login)
        start = f'cd "$(mktemp -d)" && PATH="$PATH":{dependencies.etcd_dir(LINE)}'
        assert Shell(machines[1].container).run(f"{start}\n{block}") == "OK\n"
        assert cluster.count_writes("/remote/hello") == 1


def test_an_import_ends_with_the_root_password_of_its_file(driven, tmp_path):
    name, password = unique("shop"), "planted-root-password"
    image = f"bitnami/etcd:{dependencies.etcd_dir(LINE).name}"
    (tmp_path / "compose.yml").write_text(
        f"services: {{etcd: {{image: '{image}', environment: [ETCD_ROOT_PASSWORD],"
        f" ports: ['{ports(1)['client_ports'][0]}:2379']}}}}"
    )
    (tmp_path / ".env").write_text(f"ETCD_ROOT_PASSWORD={password}")
    line = f"cluster import {name} compose.yml --host local --wait"

    printed = etcdpanel(driven, tmp_path, line)

    try:
        assert "--user=root" in printed, printed
        put = f"etcdctl {name} put k v"
        assert "user name is empty" in etcdpanel(driven, tmp_path, put)
        assert etcdpanel(driven, tmp_path, f"{put} --user=root:{password}") == "OK\n"
        assert Cluster(driven, name).count_keys() == 1
        assert password not in printed + driven.panel.output
    finally:
        driven.succeeded(driven.delete(name))
