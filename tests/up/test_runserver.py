"""The start that Django developers know: `migrate`, `runserver` and Celery's worker."""

import re
import shlex
import signal
import subprocess
import sys
from contextlib import suppress
from http.cookiejar import CookieJar
from pathlib import Path
from urllib.parse import urlencode
from urllib.request import HTTPCookieProcessor, Request, build_opener, urlopen

import psutil
import pytest

from etcdpanel.home import ROOT
from tests.api.servers import Broker
from tests.faults.panel.rows import Rows
from tests.scenarios.panels import PanelClient, find_member_processes, ports
from tests.support import dependencies
from tests.support.ports import free_port
from tests.up.panels import TIMEOUT_SECONDS, Panel, alive, until

pytestmark = pytest.mark.real

PASSWORD = "a developer's password"
CELERY = (str(Path(sys.executable).with_name("celery")), "-A", "etcdpanel", "worker")
NO_WORKER = "No worker of the panel is active."
NO_REDIS = "The Redis server in ETCDPANEL_REDIS_URL does not respond."


class Checkout:
    """A developer's terminals and browser, with an empty home."""

    def __init__(self, folder):
        self.folder = folder
        etcd = str(dependencies.etcd_dir("3.6"))
        self.panel = Panel(folder / "var", free_port(), ETCDPANEL_ETCD_DIRS=etcd)
        self.url = f"http://127.0.0.1:{self.panel.port}"
        self.browser = build_opener(HTTPCookieProcessor(CookieJar()))
        self.processes = []
        # `runserver` must take the port from its argument.
        del self.panel.environment["ETCDPANEL_PORT"]
        self.panel.environment["DJANGO_SUPERUSER_PASSWORD"] = PASSWORD

    def manage(self, *arguments):
        done = self.panel.command(*arguments, module="manage")
        assert done.returncode == 0, done.stdout + done.stderr

    def add_user(self):
        self.manage("createsuperuser", "--no-input", "--username=admin", "--email=")

    def start(self, *command):
        with (self.folder / "output").open("a") as output:
            process = subprocess.Popen(
                command,
                env=self.panel.environment,
                cwd=ROOT,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )
        self.processes.append(process)
        return process

    def runserver(self):
        self.start(sys.executable, "manage.py", "runserver", str(self.panel.port))
        until(lambda: "CONTROL-C" in self.output, explain=lambda: self.output)

    @property
    def output(self):
        return (self.folder / "output").read_text()

    def get(self, path, form=None):
        data = form and urlencode(form).encode()
        with self.browser.open(self.url + path, data, TIMEOUT_SECONDS) as response:
            return response.read().decode()

    def log_in(self):
        page = self.get("/accounts/login/")
        assert "manage.py createsuperuser" in page
        token = re.search(r'"csrfmiddlewaretoken" value="(\w+)"', page)[1]
        form = {"username": "admin", "password": PASSWORD, "csrfmiddlewaretoken": token}
        self.get("/accounts/login/", form)
        assert "--" in self.get(re.search(r'href="([^"]+panel[^"]*css)"', page)[1])

    def create_cluster(self):
        """Create a cluster of one member, and return the REST client."""
        client = PanelClient(self.panel)
        hosts = client.get("/hosts/")["results"]
        assert [host["name"] for host in hosts] == ["docker", "local"]
        operation = client.create("shop", "local", size=1, **ports(1))
        client.succeeded(operation)
        # A read of keys goes through the broker.
        assert client.ask("GET", "/clusters/shop/keys/")[0] == 200
        # Periodic tasks arrive without a scheduler.
        last_task = "SELECT last_task_at FROM clusters_installation"
        before = client.rows.ask(last_task)
        until(lambda: client.rows.ask(last_task) != before)
        assert self.panel.home.worker_heartbeat.exists()
        assert "Traceback" not in self.output
        assert "pulse" not in self.output
        return client

    def end(self):
        found = find_member_processes(self.panel, with_temporary=True)
        for process in self.processes:
            with suppress(psutil.NoSuchProcess):
                parent = psutil.Process(process.pid)
                found += [parent, *parent.children(recursive=True)]
        for process in found:
            with suppress(psutil.NoSuchProcess):
                process.kill()
        for process in self.processes:
            process.wait()


@pytest.fixture
def checkout(tmp_path):
    checkout = Checkout(tmp_path)
    yield checkout
    checkout.end()


def find_brokers(worker):
    children = psutil.Process(worker.pid).children(recursive=True)
    return [child for child in children if child.name() == "valkey-server"]


def test_the_usual_commands_give_a_panel_that_creates_a_cluster(checkout):
    checkout.manage("migrate")
    for table in ("clusters_host", "clusters_installation"):
        rows = Rows(f"sqlite:///{checkout.panel.home.database}")
        assert rows.ask(f"SELECT * FROM {table}") == []
    checkout.add_user()
    checkout.panel.reserve_broker_port()
    checkout.runserver()
    checkout.log_in()
    page = checkout.get("/")
    assert NO_WORKER in page
    command = re.search(r">([^<>]*celery -A etcdpanel worker)<", page)[1]

    worker = checkout.start(*shlex.split(command))

    until(lambda: NO_WORKER not in checkout.get("/"), explain=lambda: checkout.output)
    client = checkout.create_cluster()
    # This stream has no end, so a server that buffers it would never answer.
    headers = {"Authorization": f"Bearer {client.token}", "Accept": "text/event-stream"}
    request = Request(f"{checkout.url}/api/v1/clusters/shop/keys/watch/", None, headers)
    with urlopen(request, timeout=TIMEOUT_SECONDS) as stream:
        assert stream.readline()

    (server,) = find_brokers(worker)
    worker.send_signal(signal.SIGINT)
    worker.wait(TIMEOUT_SECONDS)
    until(lambda: not alive(server.pid))
    assert NO_WORKER in checkout.get("/")


def test_the_worker_may_start_first_and_its_broker_is_replaced(checkout):
    checkout.panel.environment["ETCDPANEL_DEBUG"] = "True"
    del checkout.panel.environment["ETCDPANEL_COMMAND"]
    worker = checkout.start(*CELERY)
    until(lambda: "manage.py migrate" in checkout.output)
    checkout.runserver()
    assert "manage.py createsuperuser" in checkout.output
    checkout.manage("migrate")
    checkout.add_user()
    checkout.log_in()
    until(lambda: NO_WORKER not in checkout.get("/"), explain=lambda: checkout.output)
    checkout.create_cluster()

    (first,) = find_brokers(worker)
    first.kill()
    (second,) = until(lambda: set(find_brokers(worker)) - {first})
    until(lambda: NO_WORKER not in checkout.get("/"))
    children = psutil.Process(worker.pid).children(recursive=True)
    worker.kill()
    until(lambda: not alive(second.pid))
    for child in children:
        with suppress(psutil.NoSuchProcess):
            child.kill()


def test_with_an_own_redis_the_page_says_what_is_missing(checkout):
    redis = Broker()
    checkout.panel.environment["ETCDPANEL_REDIS_URL"] = redis.url
    checkout.panel.environment["ETCDPANEL_SECRET_KEY"] = "k" * 50  # so no home exists
    checkout.manage("migrate")
    checkout.runserver()
    checkout.add_user()
    checkout.log_in()
    assert NO_REDIS in checkout.get("/")
    try:
        redis.start()
        page = checkout.get("/")
        assert (NO_REDIS in page, NO_WORKER in page) == (False, True)

        worker = checkout.start(*CELERY)

        until(lambda: NO_WORKER not in checkout.get("/"))
        checkout.create_cluster()
        assert find_brokers(worker) == []
    finally:
        redis.stop()
