"""`docker compose watch` applies the edits in a checkout to the running stack."""

import shutil
import signal
import subprocess
from contextlib import suppress
from urllib.request import urlopen

import docker.errors
import pytest

from etcdpanel.home import ROOT
from tests.scenarios.panels import engine_client
from tests.scenarios.stack import BUILD_SECONDS, SECONDS, Compose, require_images
from tests.up.panels import until

FOLDERS = ("etcdpanel", "clusters", "templates", "docs")
FILES = ("Dockerfile", ".dockerignore", "docker-compose.dev.yml", "manage.py")


@pytest.fixture
def compose(tmp_path):
    """A stack that is built from a copy of the checkout."""
    require_images()
    for name in FOLDERS:
        ignore = shutil.ignore_patterns("__pycache__")
        shutil.copytree(ROOT / name, tmp_path / "copy" / name, ignore=ignore)
    for name in (*FILES, "requirements.txt"):
        shutil.copy(ROOT / name, tmp_path / "copy")
    compose = Compose(tmp_path / "copy")
    image = compose.environment["ETCDPANEL_IMAGE"] = f"etcdpanel:{compose.project}"
    try:
        compose("build", "migrate", seconds=BUILD_SECONDS)
        compose.up()
        yield compose
    finally:
        compose.down()
        client = engine_client()
        with suppress(docker.errors.ImageNotFound):
            client.images.remove(image)
        client.close()


def read_login_page(compose):
    url = f"http://127.0.0.1:{compose.port}/accounts/login/"
    with suppress(OSError), urlopen(url, timeout=SECONDS) as response:
        return response.read().decode()
    return ""


def test_edits_of_templates_and_code_reach_the_stack(compose, tmp_path):
    log = tmp_path / "watch.log"
    with log.open("w") as output:
        watch = subprocess.Popen(
            compose.command("watch", "--no-up"),
            env=compose.environment,
            cwd=compose.folder,
            stdout=output,
            stderr=output,
        )
    try:
        until(lambda: "Watch enabled" in log.read_text(), explain=log.read_text)
        base = compose.folder / "templates/base.html"
        base.write_text(base.read_text().replace("</main>", "An edit</main>"))
        until(lambda: "An edit" in read_login_page(compose), SECONDS, log.read_text)

        (compose.folder / "etcdpanel/added.py").touch()
        (compose.folder / "etcdpanel/deploy_files.py").unlink()
        for service in ("web", "worker", "beat"):
            until(
                lambda service=service: is_current(compose, service),
                SECONDS,
                log.read_text,
                max_interval=2,
            )
        until(lambda: "An edit" in read_login_page(compose), SECONDS, log.read_text)
    finally:
        watch.send_signal(signal.SIGINT)
        watch.wait(SECONDS)


def is_current(compose, service):
    with suppress(AssertionError):  # the container is being replaced
        names = compose("exec", "-T", service, "ls", "etcdpanel").split()
        return "added.py" in names and "deploy_files.py" not in names
    return False
