"""The API page's `curl` lines and a generated client, against a real panel."""

import html
import json
import os
import re
import subprocess
from urllib.request import Request, urlopen

import pytest

from tests.scenarios.panels import (
    OPERATION_SECONDS,
    PanelClient,
    etcdctl,
    find_member_processes,
    ports,
)
from tests.support import dependencies
from tests.support.plain import PLAIN
from tests.support.ports import free_port
from tests.up.panels import Panel

# It imports every call, and then creates a cluster and reads the results.
PROGRAM = """
import importlib, json, pkgutil, sys, time
import generated.api
from generated import AuthenticatedClient
from generated.models import CreateBodyRequest

modules = pkgutil.walk_packages(generated.api.__path__, "generated.api.")
calls = {
    each.name.rpartition(".")[2]: importlib.import_module(each.name)
    for each in modules
    if not each.ispkg
}
url, token, body = sys.argv[1:]
client = AuthenticatedClient(url, token)
body = CreateBodyRequest.from_dict(json.loads(body))
accepted = calls["create_cluster"].sync(client=client, body=body)
while not calls["show_operation"].sync(accepted.operation, client=client).finished_at:
    time.sleep(0.3)
cluster = calls["show_cluster"].sync(accepted.cluster, client=client)
found = {"calls": sorted(calls), "endpoints": cluster.endpoints}
print(json.dumps(found | {"warnings": [each.code for each in accepted.warnings or ()]}))
"""


@pytest.fixture(scope="module")
def programs():
    return dependencies.api_client_programs()


@pytest.fixture(scope="module")
def rest(programs, tmp_path_factory):
    """A panel without Docker, so that it chooses the host `local`."""
    folders = str(dependencies.etcd_dir("3.6"))
    home = tmp_path_factory.mktemp("api") / "var"
    panel = Panel(home, free_port(), ETCDPANEL_ETCD_DIRS=folders)
    try:
        yield PanelClient(panel.start())
    finally:
        panel.end()
        for process in find_member_processes(panel, with_temporary=True):
            process.kill()


def run(*command, **options):
    return subprocess.run(
        command,
        capture_output=True,
        text=True,
        timeout=OPERATION_SECONDS,
        check=False,
        **options,
    )


def test_the_lines_of_the_api_page_create_wait_and_print_the_endpoints(rest):
    url = f"http://127.0.0.1:{rest.panel.port}/api/v1/docs/"
    headers = {"Authorization": f"Bearer {rest.token}"}
    with urlopen(Request(url, None, headers), timeout=60) as response:
        page = response.read().decode()
    lines = html.unescape(
        re.search(r'(?s)<pre id="quick-start".*?>(.*?)</pre>', page)[1]
    )
    assert lines.count("curl ") == 3
    environment = os.environ | {"TOKEN": rest.token}

    done = run("sh", "-c", lines, env=environment)

    assert (done.returncode, done.stderr) == (0, "")
    end, _, locations = done.stdout.partition("\n")
    assert end == "succeeded"
    endpoints = json.loads(locations)["machine"]["urls"]
    assert len(etcdctl("3.6", ",".join(endpoints))) == len(endpoints) == 3
    # They stop at a refusal, and show only that.
    for token, status in ((rest.token, "name_taken"), ("wrong", "401")):
        refused = run("sh", "-c", lines, env=os.environ | {"TOKEN": token})
        assert (refused.returncode, refused.stdout) == (5, "")
        assert status in json.dumps(json.loads(refused.stderr))


def test_a_generated_client_has_every_route_and_creates_a_cluster(
    rest, programs, tmp_path
):
    schema = rest.get("/schema/")
    (tmp_path / "schema.json").write_text(json.dumps(schema))
    (tmp_path / "config.yml").write_text("post_hooks: []")  # no slow formatting
    generated = run(
        *(programs / "openapi-python-client", "generate", "--path=schema.json"),
        *("--config=config.yml", "--meta=none", "--output-path=generated"),
        cwd=tmp_path,
    )
    report = generated.stdout + generated.stderr
    assert generated.returncode == 0, report
    assert "will not be generated" not in report

    body = json.dumps({**PLAIN, "name": "generated", "size": 1, **ports(1)})
    url = f"http://127.0.0.1:{rest.panel.port}"
    done = run(programs / "python", "-c", PROGRAM, url, rest.token, body, cwd=tmp_path)

    assert done.returncode == 0, done.stderr + report
    found = json.loads(done.stdout)
    calls = [call for path in schema["paths"].values() for call in path.values()]
    assert found["calls"] == sorted(call["operationId"] for call in calls)
    assert found["warnings"] == []
    assert len(etcdctl("3.6", *found["endpoints"])) == 1
