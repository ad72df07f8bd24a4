"""Connect's examples reach their own cluster, from each client location.

All clusters here have the same member names and ports. The twin, which another panel
runs on the second machine, also has their name.
"""

import functools
import secrets
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, replace
from urllib.parse import urlencode

import pytest

from clusters.core.etcd.access import Endpoint
from clusters.core.tls.snippets import Target, client_snippets
from tests.clients.examples import (
    LANGUAGES,
    LINE,
    Shell,
    application_container,
    prepare_example,
    shared_folders,
)
from tests.clients.pages import read_blocks
from tests.machines.machine_set import run_set
from tests.scenarios.changes import endpoints, submit_and_wait
from tests.scenarios.conftest import driven_panel
from tests.scenarios.panels import PanelClient, ports, remove_containers, unique
from tests.support import dependencies
from tests.support.etcd.etcd_auth import add_user, enable_auth
from tests.support.tls.tls_clients import issue
from tests.up.panels import until

NAME = unique("shop")
# Docker answers a name from the first of a container's networks, in this order.
DECOY = f"a-{NAME}"
PASSWORD = secrets.token_hex(8) + "\"$ \\':"
ANY, LOOPBACK = "0.0.0.0", "127.0.0.1"
AUTO_SYNC = "// config.AutoSyncInterval = time.Minute"
# The host, TLS, the bind address, and the client's location before and after
# authentication is enabled. Each kind of host and of security meets each location.
CASES = [
    ("process", False, ANY, "remote", "remote"),
    ("docker", False, LOOPBACK, "container", "machine"),
    ("systemd", False, LOOPBACK, "machine", "container"),
    ("process", True, LOOPBACK, "container", "machine"),
    ("docker", True, ANY, "remote", "container"),
    ("systemd", True, ANY, "machine", "remote"),
]
same_ports = functools.cache(ports)


@dataclass(frozen=True)
class Cluster:
    """A cluster of a panel, which reads its keys without Connect's endpoints."""

    driven: PanelClient
    name: str

    @property
    def path(self):
        return f"/clusters/{self.name}/"

    def count_keys(self):
        return self.driven.get(f"{self.path}keys/count/?prefix=")["count"]

    def count_writes(self, key="hello"):
        query = urlencode({"key": key})
        status, answer = self.driven.ask("GET", f"{self.path}keys/value/?{query}")
        assert status in {200, 404}, answer
        return answer["version"] if status == 200 else 0

    def change(self, route):
        submit_and_wait(self.driven, "POST", f"{self.path}{route}/", {})


@contextmanager
def running_cluster(driven, name, host, **fields):
    version = dependencies.etcd_dir(LINE).name
    try:
        driven.succeeded(driven.create(name, host, version=version, **fields))
        yield Cluster(driven, name)
    finally:
        status, answer = driven.ask(
            "DELETE", f"/clusters/{name}/?confirm={name}&snapshot=false"
        )
        if status == 202:
            driven.ended(answer["operation"])
        remove_containers(name)


def add_host(driven, machine):
    status, answer = driven.ask("POST", "/hosts/", machine.host_body(name="systemd"))
    assert status == 201, answer
    until(
        lambda: driven.get("/hosts/systemd/"),
        holds=lambda host: host["usable"] and not host["is_trial_pending"],
    )


@pytest.fixture(scope="module")
def work(tmp_path_factory):
    folder = tmp_path_factory.mktemp("examples")
    yield folder
    shutil.rmtree(folder)


@pytest.fixture(scope="module")
def driven(tmp_path_factory):
    yield from driven_panel(tmp_path_factory.mktemp("panel"), {})


@pytest.fixture(scope="module")
def decoy(driven):
    """A cluster on the same engine; containers reach all members at port 2379."""
    with running_cluster(driven, DECOY, "docker") as cluster:
        yield cluster


@pytest.fixture(scope="module")
def machines(driven, work):
    """The panel's systemd host, and the second machine."""
    bed = replace(dependencies.machines_bed(), shared=shared_folders(work))
    with run_set(bed, "systemd", 2) as started:
        add_host(driven, started[0])
        for host in ("local", "docker"):  # the tests' machine has no default route
            address = {"advertise_address": started.panel_address}
            status, answer = driven.ask("PATCH", f"/hosts/{host}/", address)
            assert status == 200, answer
        yield started


@pytest.fixture(scope="module")
def twin(machines, tmp_path_factory):
    with contextmanager(driven_panel)(tmp_path_factory.mktemp("other"), {}) as other:
        add_host(other, machines[1])
        version = dependencies.etcd_dir(LINE).name
        other.succeeded(other.create(NAME, "systemd", version=version, **same_ports()))
        yield Cluster(other, NAME)


def in_parallel(function, items):
    with ThreadPoolExecutor(3) as pool:
        return list(pool.map(function, items))


def assert_prints_the_value(language, output):
    if language == "curl":
        assert '"value":"d29ybGQ="' in output
    else:
        assert output.splitlines()[-1] == "world"


def with_auto_sync(program):
    """Turn on what the Go example offers, and write only after several syncs."""
    line = next(line for line in program.splitlines() if AUTO_SYNC in line)
    program = program.replace(line, "\tconfig.AutoSyncInterval = time.Second / 10")
    closing = "\tdefer client.Close()\n"
    assert closing in program
    return program.replace(closing, f"{closing}\ttime.Sleep(time.Second)\n")


def read_drawer(cluster):
    return read_blocks(cluster.driven, f"{cluster.path}connect/?part=live")


def prepare_examples(cluster, work, location, languages, *, tls=False, login=False):
    """Return the language and the script of each example that Connect shows."""
    blocks = read_drawer(cluster)
    assert blocks[f"endpoints-{location}"].count(",") == 2
    texts = [(one, blocks[f"example-{location}-{one}"]) for one in languages]
    texts += [(one, with_auto_sync(text)) for one, text in texts if AUTO_SYNC in text]
    files = gateway = issue(cluster.driven, cluster.name) if tls else None
    if tls and login:
        gateway = issue(cluster.driven, cluster.name, for_gateway=True)
    variables = {"ETCD_USER": "app", "ETCD_PASSWORD": PASSWORD} if login else {}

    def prepare(example):
        language, text = example
        own = gateway if language == "curl" else files
        return language, prepare_example(work, language, text, own, **variables)

    return in_parallel(prepare, texts)


def assert_examples_write(cluster, shell, examples):
    before = cluster.count_writes()

    def run(example):
        language, script = example
        assert_prints_the_value(language, shell.run(script))

    in_parallel(run, examples)
    assert cluster.count_writes() == before + len(examples)


def assert_examples_survive_the_first_member(cluster, shell, examples):
    assert_examples_write(cluster, shell, examples)
    cluster.change("members/etcd1/stop")
    assert_examples_write(cluster, shell, examples)
    cluster.change("members/etcd1/start")


def require_login(cluster, user="app", prefix="hello"):
    add_user(cluster.driven, cluster.name, user, PASSWORD, prefix)
    enable_auth(cluster.driven, cluster.name, root_password=PASSWORD)


@contextmanager
def container_on_both_networks(work):
    with application_container(work, [f"{DECOY}-net", f"{NAME}-net"]) as shell:
        ambiguous, decoys = (
            shell.run(f"getent hosts {name}").split()[0]
            for name in ("etcd2", f"{DECOY}-etcd2")
        )
        assert ambiguous == decoys, "a member's short name must lead to the decoy"
        yield shell


@contextmanager
def shell_at(location, host, machines, work):
    members_machine = machines[0].container if host == "systemd" else ""
    with ExitStack() as stack:
        if location == "remote":
            yield Shell(machines[1].container)
        elif location == "machine":
            yield Shell(members_machine)
        elif host == "docker":
            yield stack.enter_context(container_on_both_networks(work))
        else:  # the network `host` of a test machine is that of its container
            network = f"container:{members_machine}" if members_machine else "host"
            yield stack.enter_context(application_container(work, [network]))


def test_a_container_on_two_networks_writes_to_its_own_cluster(driven, decoy, work):
    with (
        running_cluster(driven, NAME, "docker") as cluster,
        container_on_both_networks(work) as shell,
    ):
        for login in (False, True):
            if login:
                require_login(cluster)
            examples = prepare_examples(
                cluster, work, "container", ("etcdctl", "python"), login=login
            )
            assert_examples_survive_the_first_member(cluster, shell, examples)
    assert decoy.count_keys() == 0


@pytest.mark.parametrize(
    "case", CASES, ids=lambda case: f"{case[0]}-{'tls' if case[1] else 'plain'}"
)
def test_every_example_writes_to_its_own_cluster(
    driven, machines, twin, decoy, work, case
):
    host, tls, bind_address, *locations = case
    accepted = ["published_beyond_loopback"]
    fields = {"tls": tls, "bind_address": bind_address, "accept": accepted}
    host_name = "local" if host == "process" else host
    with running_cluster(driven, NAME, host_name, **same_ports(), **fields) as cluster:
        if host != "docker" and not tls:  # the peer URLs are the twin's
            own, twins = (c.driven.get(c.path)["cluster_id"] for c in (cluster, twin))
            assert own
            assert own == twins
        for location, login in zip(locations, (False, True), strict=True):
            if login:
                require_login(cluster)
            examples = prepare_examples(
                cluster, work, location, LANGUAGES, tls=tls, login=login
            )
            # Only the machine's loopback ports differ from what containers advertise.
            allows_auto_sync = (host, location) != ("docker", "machine")
            assert len(examples) == len(LANGUAGES) + allows_auto_sync
            if location == "container":
                network = f"{NAME}-net" if host == "docker" else "host"
                assert f"--network {network} " in read_drawer(cluster)["docker-run"]
            with shell_at(location, host, machines, work) as shell:
                assert_examples_survive_the_first_member(cluster, shell, examples)
    assert (twin.count_keys(), decoy.count_keys()) == (0, 0)


def snippet_texts(cluster, **fields):
    urls = (f"http://{one}" for one in endpoints(cluster.driven, cluster.name))
    target = Target(endpoints=tuple(map(Endpoint.from_url, urls)), **fields)
    return {snippet.key: snippet.text for snippet in client_snippets(target)}


def test_any_key_and_user_stay_text(driven, work):
    key = "-/a b/'\"\\u0022\\n`id`$(id)${x}{0}%s!*/<&>\t\r\n\u2028\ufeff键🔑"
    user = "o'b\"$x:\\(1)é"
    with running_cluster(driven, NAME, "local") as cluster:
        require_login(cluster, user, prefix="-/a")
        texts = snippet_texts(cluster, wants_login=True, key=key, user=user)
        secret = {"ETCD_PASSWORD": PASSWORD}

        def run(language):
            script = prepare_example(work, language, texts[language], None, **secret)
            assert_prints_the_value(language, Shell().run(script))

        in_parallel(run, LANGUAGES)

        assert cluster.count_writes(key) == len(LANGUAGES)


# The line with which an example reads the key, and one that waits for the file `go`.
PAUSES = {
    "python": (
        "        print((await",
        '        while not os.path.exists("../go"): await asyncio.sleep(0.1)\n',
    ),
    "node": (
        "console.log(",
        (
            'while (!(await import("node:fs")).existsSync("../go"))\n'
            "  await new Promise((done) => setTimeout(done, 100));\n"
        ),
    ),
}


def test_examples_log_in_again_after_all_members_restart(driven, work):
    """The libraries for Go and Java do so by themselves."""
    with running_cluster(driven, NAME, "local") as cluster:
        require_login(cluster)
        texts = snippet_texts(cluster, wants_login=True, user="app")

        def run(language):
            reading, pause = PAUSES[language]
            assert reading in texts[language]
            text = texts[language].replace(reading, pause + reading)
            script = prepare_example(work, language, text, None, ETCD_PASSWORD=PASSWORD)
            assert_prints_the_value(language, Shell().run(script))

        with ThreadPoolExecutor() as pool:
            running = [pool.submit(run, language) for language in PAUSES]
            until(lambda: cluster.count_writes() == len(PAUSES))
            cluster.change("restart")
            (work / "go").touch()
            for example in running:
                example.result()
