"""Image pulls during a create: live progress, cancellation and errors."""

import json
import threading
import urllib.request
from datetime import datetime

import pytest

from tests.drivers.docker.registries import publish_image, real_registry
from tests.drivers.docker_world import docker_world
from tests.scenarios.browser import logged_in, open_page
from tests.scenarios.conftest import environment
from tests.scenarios.panels import (
    PanelClient,
    engine_client,
    find_containers,
    home_of,
    remove_containers,
    unique,
)
from tests.scenarios.throttled_proxy import run_throttled_proxy
from tests.support.environment.offline import REPOSITORY
from tests.support.ports import free_port
from tests.up.panels import Panel, until

VERSION = "3.6.17"
MEGABYTES = 8
RATE = 1_000_000
# The proxy stalls this many times during the layer, until the progress is shown.
STALL_COUNT = 4
PORTION = MEGABYTES * 1_000_000 // (STALL_COUNT + 1)
CANCEL_SECONDS = 2.0


@pytest.fixture(scope="module")
def line(tmp_path_factory):
    """Yield a throttled proxy to a real registry, the only source of the image."""
    folder = tmp_path_factory.mktemp("registry")
    with docker_world("old") as world, real_registry(folder) as registry:
        publish_image(world, registry, MEGABYTES)
        with run_throttled_proxy(registry, RATE) as line:
            world.images.add(f"{line.repository}:v{VERSION}")
            yield line


@pytest.fixture(scope="module")
def driven(line, tmp_path_factory):
    wanted = environment() | {"ETCDPANEL_ETCD_IMAGE": line.repository}
    panel = Panel(home_of(tmp_path_factory.mktemp("pulling")), free_port(), **wanted)
    try:
        yield PanelClient(panel.start())
    finally:
        panel.end()


@pytest.fixture
def name(line, driven):
    chosen = unique("p")
    yield chosen
    line.flow()
    remove_containers(chosen)
    remove_image(f"{line.repository}:v{VERSION}")


def remove_image(reference):
    client = engine_client()
    if client.images.list(reference):
        client.images.remove(reference, force=True)
    client.close()


def list_leftovers(name, reference):
    """Return what the engine has of a cluster and of its image."""
    client = engine_client()
    things = [
        *find_containers(client),
        *client.networks.list(),
        *client.volumes.list(),
    ]
    images = [tag for image in client.images.list(reference) for tag in image.tags]
    client.close()
    return [thing.name for thing in things if thing.name.startswith(name)] + images


def pull_progress(operation):
    """Return the progress of the pull step, or {} if there is none yet."""
    steps = [step for step in operation["steps"] if step["kind"] == "pull_image"]
    return steps[0]["progress"] if steps else {}


class Stream:
    """Reader of an operation's event stream, in its own thread."""

    def __init__(self, driven, operation):
        path = f"/api/v1/operations/{operation}/events/"
        headers = {
            "Authorization": f"Bearer {driven.token}",
            "Accept": "text/event-stream",
        }
        address = f"http://127.0.0.1:{driven.panel.port}{path}"
        self.request = urllib.request.Request(address, headers=headers)
        self.events = []
        self.thread = threading.Thread(target=self.read, daemon=True)
        self.thread.start()

    def read(self):
        with urllib.request.urlopen(self.request, timeout=120) as reply:
            kind = ""
            for row in reply:
                field, _, value = row.decode().strip().partition(": ")
                if field == "event":
                    kind = value
                elif field == "data":
                    self.events.append((kind, json.loads(value)))

    def current(self):
        """Return the bytes downloaded according to the latest progress event."""
        numbers = [pull_progress(news).get("current") for news in self.all("progress")]
        return next((number for number in reversed(numbers) if number), 0)

    def all(self, kind):
        return [content for one, content in self.events if one == kind]


def rising(numbers):
    """Return the distinct nonzero numbers in order, asserting that they increase."""
    seen = list(dict.fromkeys(number for number in numbers if number))
    assert seen == sorted(seen)
    return seen


# It is among the steps, which are folded.
GAUGE = 'document.querySelector(".step-gauge progress")?.value'


def watch_progress(driven, line, operation, page):
    """Collect the pull progress from REST, the page and the stream at each stall.

    All three must advance each time.
    """
    stream = Stream(driven, operation)
    open_page(page, driven, f"/operations/{operation}/")
    sources = {
        "told": lambda: pull_progress(driven.operation(operation)).get("current"),
        "shown": lambda: page.evaluate(GAUGE),
        "streamed": stream.current,
    }
    seen = {source: [0] for source in sources}
    for _ in range(STALL_COUNT):
        for source, read in sources.items():
            seen[source].append(more_than(seen[source][-1], read))
        gauge_text = page.inner_text(".overall")
        line.stall_after(PORTION)
    line.flow()
    driven.ended(operation)
    page.wait_for_selector("#operation[data-over]")
    stream.thread.join(60)
    return seen, gauge_text, stream


def more_than(last, read):
    def more():
        number = read()
        return number if number and number > last else None

    return until(more)


def images_of(name, reference):
    """Return the images that a cluster's members run, and the reference's digest."""
    client = engine_client()
    members = client.containers.list(filters={"name": f"{name}-etcd"})
    (digest,) = client.images.get(reference).attrs["RepoDigests"]
    client.close()
    return [member.attrs["Config"]["Image"] for member in members], digest


def test_pull_progress_is_shown_and_members_use_the_digest(driven, line, name):
    with logged_in(driven) as page:
        line.stall_after(PORTION)
        operation = driven.create(name, "docker", version=VERSION)
        seen, words, stream = watch_progress(driven, line, operation, page)
    last = pull_progress(driven.succeeded(operation))
    assert last["current"] == last["total"] > MEGABYTES * 1_000_000
    assert last["layers_done"] == last["layers"] > 1
    assert {len(rising(numbers)) for numbers in seen.values()} == {STALL_COUNT}
    assert "MB" in words
    streamed = [pull_progress(news).get("current") for news in stream.all("progress")]
    assert len(rising(streamed)) >= STALL_COUNT
    assert stream.all("end") == [{"state": "succeeded"}]
    images, digest = images_of(name, f"{line.repository}:v{VERSION}")
    assert images == [digest] * 3
    assert digest.startswith(f"{line.repository}@sha256:")
    driven.succeeded(driven.delete(name))


def test_stalled_pull_is_cancelled_at_once_and_leaves_nothing(
    driven, line, name, time_limits
):
    line.stall_after(MEGABYTES * 1_000_000 // 4)
    operation = driven.create(name, "docker", version=VERSION)
    until(lambda: pull_progress(driven.operation(operation)).get("current"))
    status, answer = driven.ask("POST", f"/operations/{operation}/cancel/")
    assert status == 202, answer
    progress = driven.ended(operation)
    seconds = seconds_to_the_end(driven, progress)
    time_limits.record("cancelled_after", seconds, limit=CANCEL_SECONDS)
    codes = {progress["code"], *(event["code"] for event in driven.events(operation))}
    assert "pull_stalled" not in codes, "the cancel did not wait for the pull"
    assert progress["state"] == "cancelled", progress
    assert list_leftovers(name, f"{line.repository}:v{VERSION}") == []
    assert driven.ask("GET", f"/clusters/{name}/")[0] == 404


def seconds_to_the_end(driven, progress):
    """Return the seconds from cancel request to finish, by the panel's records."""
    lines = driven.events(progress["id"])
    (requested_at,) = [line["at"] for line in lines if line["code"] == "cancel_asked"]
    end, start = map(datetime.fromisoformat, (progress["finished_at"], requested_at))
    return (end - start).total_seconds()


def test_unreachable_registry_error_lists_available_images(driven, name):
    reference = f"127.0.0.1:{free_port()}/coreos/etcd:v{VERSION}"
    wanted = {"version": VERSION, "image": reference}
    progress = driven.ended(driven.create(name, "docker", **wanted))
    assert progress["state"] == "failed", progress
    assert progress["code"] == "registry_unreachable"
    assert reference in progress["explanation"]
    assert f"{REPOSITORY}:v{VERSION}" in progress["explanation"]
    assert progress["advice"]
    assert list_leftovers(name, reference) == []


def test_missing_image_error_lists_available_images(driven, line, name):
    reference = f"{line.repository}:v3.6.15"
    progress = driven.ended(driven.create(name, "docker", version="3.6.15"))
    assert progress["state"] == "failed", progress
    assert progress["code"] == "image_not_found"
    assert reference in progress["explanation"]
    assert f"{REPOSITORY}:v{VERSION}" in progress["explanation"]
    assert list_leftovers(name, reference) == []
