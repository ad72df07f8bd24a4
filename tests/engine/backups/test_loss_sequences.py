"""The panel dies between any two writes to a destination, and another restores times.

`ETCDPANEL_TEST_STORIES=200` runs that many examples, from `ETCDPANEL_SEED` on. A
failure prints its steps.
"""

import json
import math
import os
import re
import time
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from functools import partial

import obstore
import pytest
import time_machine
from django.core.management import call_command

from clusters.actions.backups import panel
from clusters.actions.takeover import take_over
from clusters.backups import destination, encryption
from clusters.core.errors import ConflictError, NotFoundError, SpecError
from clusters.engine.backups import segment_copies
from clusters.models import ChangeSegment, Installation
from clusters.models.backups import clock_guard
from clusters.models.change_log import find_segments
from clusters.queries.backups.point_in_time import find_point, parse_target
from clusters.queries.backups.recorded_changes import read_events
from tests.engine.backups.recorded_story import WINDOW_HOURS, RecordedStory
from tests.engine.backups.stored_files import PASSPHRASE
from tests.engine.conftest import ACTOR
from tests.support.backups.key_files import lock_quickly
from tests.support.backups.panel_archives import use_home
from tests.support.environment.seed import seed

pytestmark = pytest.mark.guarantee

EXAMPLES = int(os.environ.get("ETCDPANEL_TEST_STORIES") or 4)
STEPS, RESTORES, CHECKSUM_BYTES = 45, 8, 32
WEIGHTS = {
    "write": 20,
    "mark": 3,
    "idle": 8,
    "wait": 5,
    "miss_writes": 1,
    "set_clock_back": 1,
    "snapshot": 4,
    "merge": 10,
    "upload": 12,
    "sync": 7,
    "retention": 3,
    "die_in_merge": 2,
    "die_in_upload": 5,
    "die_in_sync": 5,
    "write_archive": 2,
    "restore_archive": 1,
}


class Killed(BaseException):
    """No handler of the panel catches it."""


class Clock:
    """The panel's clock and the machine's uptime, which both follow a history."""

    def __init__(self, traveler):
        self._traveler, self.uptime = traveler, 0
        self.start = time.time()

    def follow(self, history):
        self._traveler.move_to(history.now)
        self.uptime = history.elapsed


class ShuffledPool:
    """Run calls one by one, in an order in which that many threads can finish them."""

    def __init__(self, chance, threads):
        self._chance, self._threads = chance, threads

    def __enter__(self):
        return self

    def __exit__(self, *_error):
        return False

    def map(self, call, items):
        waiting, results = list(enumerate(items)), {}
        while waiting:
            running = min(len(waiting), self._threads)
            number, item = waiting.pop(self._chance.randrange(running))
            results[number] = call(item)
        return [results[number] for number in sorted(results)]


class LossStory(RecordedStory):
    """After each death, a new panel is tried. Then the old one starts again."""

    def __init__(self, number, settings, folder, clock, patch):
        self.patch, self.writes_left, self.archive = patch, math.inf, None
        super().__init__(number, settings, folder, clock)
        pool = partial(ShuffledPool, self.random)
        patch.setattr(segment_copies, "ThreadPoolExecutor", pool)
        for name in ("put", "delete"):
            patch.setattr(obstore, name, partial(self._change, getattr(obstore, name)))
        stored = destination.SnapshotDestination
        write = stored._write_small
        patch.setattr(
            stored, "_write_small", lambda *given: self._change(write, *given)
        )

    def run(self, step):
        print(f"{step} at {self.history.now - self.clock.start}")  # noqa: T201 (shown with a failure)
        getattr(self, step)()

    def die_in_upload(self):
        with self._dying():
            self.upload()

    def die_in_sync(self):
        with self._dying():
            self.sync()

    def die_in_merge(self):
        """The merged file is on the panel's disk, and its parts are not deleted."""

        def kill(*_given, **_fields):
            raise Killed

        with self.patch.context() as patch, suppress(Killed):
            patch.setattr(ChangeSegment, "add", kill)
            self.merge()
        self.retention()

    def write_archive(self):
        self.archive = self.folder / f"archive-{self.random.random()}"
        panel.backup_panel(ACTOR, self.archive, PASSPHRASE)

    def restore_archive(self):
        """Go on with a panel from the last archive, on another machine."""
        if not self.archive:
            return
        call_command("flush", interactive=False)
        home = self.folder / f"home-{self.random.random()}"
        use_home(self.settings, home, key=self.settings.SECRET_KEY)
        panel.restore_panel(ACTOR, "archive", [self.archive.read_bytes()], PASSPHRASE)
        self.home = home / "snapshots"
        take_over(ACTOR)
        self.history.interrupt()
        self._wait(61)
        self.sync()
        self._check_restores()
        self._store(self._build_mark())
        self._catch_up()
        self.sync()
        self._check_restores()

    def try_new_panel(self):
        with self.as_new_panel():
            self._check_restores()

    @contextmanager
    def _dying(self):
        self.writes_left = self.random.randrange(self.random.choice((3, 12)))
        with suppress(Killed):
            yield
        self.writes_left = math.inf
        self.try_new_panel()

    def _change(self, call, store, name, *content, **options):
        if not self.writes_left:
            raise Killed
        self.writes_left -= 1
        result = call(store, name, *content, **options)
        print(" ", call.__name__, name.rpartition("/")[2])  # noqa: T201 (shown with a failure)
        self.history.look_at(self.vault)
        return result

    # The checks

    def _check_restores(self):
        history = self.history
        start = history.latest - WINDOW_HOURS * 3600
        due = {one for one in history.reached if one.since >= start}
        pauses = [one for one in history.pauses if one in due]
        for choices in (pauses, pauses[-20:], pauses, history.pauses) * (RESTORES // 4):
            if choices:
                one = self.random.choice(choices)
                at = self.random.randint(math.ceil(one.since), math.floor(one.until))
                self._check_time(at, due)

    def _check_time(self, at, due):
        pauses = self.history.find_pauses(at)
        right = {one.revision for one in pauses}
        required = {one.revision for one in pauses if one in due}
        when = f"{datetime.fromtimestamp(at, UTC):%Y-%m-%dT%H:%M:%SZ}"
        subject = f"{when} ({at}) had {right}"
        try:
            point = self._await(lambda: find_point(parse_target("a", when, None)))
        except SpecError as error:
            (problem,) = error.problems
            if problem.code == "time_ambiguous":
                self._check_ambiguity(str(problem.text), at, right, subject)
            else:
                assert not required, f"{subject}: {problem.text}"
            return
        except NotFoundError:
            assert not required, f"{subject}: the panel knows no backup"
            return
        assert required <= {point.revision} <= right, f"{subject}: {point.timing}"
        data = self._await(partial(self._read_data, point))
        assert data == self.history.get_data(point.revision), subject

    def _check_ambiguity(self, text, asked, right, subject):
        named = re.findall(r"has revision (\d+), of (.{19}) UTC", text)
        revisions = {int(revision) for revision, _ in named}
        assert len(revisions) > 1, f"{subject}: {text}"
        assert revisions <= right, f"{subject}: {text}"
        for revision, when in named:
            at = datetime.fromisoformat(f"{when}Z").timestamp()
            dates = self.history.get_dates(int(revision), asked)
            assert at in map(int, dates), f"{subject}: {text}"

    def _read_data(self, point):
        """Apply the files that a restore would, which the panel must fetch first."""
        catalog, key = self._catalog(), point.source.key
        if not catalog.find_local(key):
            raise ConflictError(catalog.request_download(key), code="downloading")
        data = json.loads(catalog.folder.data(key).read_bytes()[:-CHECKSUM_BYTES])
        segments = find_segments(point.source, point.revision)
        for _, _, event in read_events(self.uuid, segments):
            if point.source.revision < event.kv.mod_revision <= point.revision:
                data[event.kv.key.decode()] = event.kv.value.decode()
        return data

    def _await(self, read):
        for _ in range(6):
            with suppress(ConflictError):
                return read()
            self._download()
        return read()


@pytest.fixture
def begin(cluster, settings, tmp_path, monkeypatch):
    """Return a function that begins an example, days before the database's time."""
    use_home(settings, tmp_path / "home", key=settings.SECRET_KEY)
    for module in (destination, encryption, panel):
        monkeypatch.setattr(module, "lock_identity", lock_quickly)
    start = (time.time() // 86_400 - 10) * 86_400
    with time_machine.travel(start, tick=False) as traveler:
        clock = Clock(traveler)
        monkeypatch.setattr(clock_guard, "read_uptime", lambda: clock.uptime)
        Installation.objects.update(clock=None)
        yield lambda number: LossStory(number, settings, tmp_path, clock, monkeypatch)


@pytest.mark.parametrize("number", range(seed(), seed() + EXAMPLES))
def test_a_new_panel_restores_each_time_that_reached_the_destination(begin, number):
    story = begin(number)
    for step in story.random.choices(list(WEIGHTS), WEIGHTS.values(), k=STEPS):
        story.run(step)
    story.run("write")
    story.run("merge")
    story.run("sync")
    story.run("try_new_panel")
