"""Random backups, faults and repairs, on real files and a folder destination.

`ETCDPANEL_TEST_STORIES=2000` runs that many examples, from `ETCDPANEL_SEED` on. A
failure prints its steps. Damage that keeps a file's size may stay unknown until the
panel reads that file.
"""

import hashlib
import os
import re
import shutil
import time
import uuid
from collections import Counter
from contextlib import suppress
from datetime import UTC, datetime

import pytest

from clusters import actions, queries
from clusters.actions.backups.destination_repair import repair_destination
from clusters.backups import destination, encryption
from clusters.backups.change_log import CHANGES, ChangeLogFolder, pack_records
from clusters.core.advice.backups import judge_backups
from clusters.core.backups.change_log import GapReason, Segment, name_log
from clusters.core.backups.drill import DrillReport
from clusters.core.backups.restore_settings import RestoreSettings
from clusters.core.errors import BackendError, PanelError
from clusters.engine.backups.copy_inspection import CopyInspector, open_read_only
from clusters.etcd.compat import etcdrpc
from clusters.models import (
    ChangeSegment,
    Destination,
    KeptKey,
    Snapshot,
    SnapshotSchedule,
)
from clusters.models.change_log import load_window
from clusters.queries.advice.backups import load_backups, load_offsite
from clusters.queries.backups.destination_repair import (
    destination_repair,
    list_next_commands,
)
from clusters.queries.backups.restore_preview import preview_restore
from clusters.queries.backups.stored_data import snapshot_warnings
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.lookup import find_snapshot
from tests.engine.backups.stored_files import (
    KEY_FILE,
    PASSPHRASE,
    DestinationFiles,
    Original,
    read_all,
)
from tests.engine.backups.story_panel import StoryPanel
from tests.engine.backups.test_faulty_copies import record
from tests.engine.conftest import ACTOR
from tests.support.backups.key_files import lock_quickly
from tests.support.backups.stored_snapshots import store_snapshot
from tests.support.environment.seed import seed

pytestmark = pytest.mark.guarantee

EXAMPLES = int(os.environ.get("ETCDPANEL_TEST_STORIES") or 10)
STEPS, SIZE = 25, 70_000
PANEL_STEPS = {
    "snapshot": 6,
    "segment": 4,
    "sync": 8,
    "retention": 1,
    "cap": 4,
    "drill": 2,
    "repair": 2,
    "verify": 1,
    "add_again": 1,
    "new_panel": 2,
    "follow_advice": 2,
}
FAULTS = {
    "damage_copy": 7,
    "damage_original": 3,
    "swap_key_file": 1,
    "expire": 2,
    "unmount": 1,
    "remount": 2,
    "remember": 1,
    "roll_back": 1,
}


class Story(StoryPanel):
    """One example. The methods without an underscore are its steps."""

    def __init__(self, number, settings, folder):
        super().__init__(number, settings, folder)
        self.disk, self.past = folder / "disk", folder / "past"
        self.now, self.revision = (int(time.time()) // 3600 - 20) * 3600, 1
        has_log = self.random.random() < 0.6
        self.log = name_log(self.now, "1", GapReason.ENABLED) if has_log else ""
        SnapshotSchedule.objects.update(continuous=has_log, daily=0, weekly=0)
        self.originals, self.permanent = [], set()
        # The contents of files that were changed without a change of size.
        self.changed, self.unnoticed = set(), set()
        # The names and contents of the destination's files, in the order of writing.
        self.written = {}
        self._add_destination()
        self.snapshot()
        self.segment()
        self.sync()
        self._note_writes()

    def run(self, step):
        print(step, flush=True)  # noqa: T201 (shown with a failure)
        if step in FAULTS or step == "follow_advice":
            getattr(self, step)()
            self._note_writes()
            return
        before = DestinationFiles(self.vault)
        intact = self._find_intact(before)
        getattr(self, step)()
        self._note_writes()
        after = DestinationFiles(self.vault)
        lost = (intact & self._find_needed(intact)) - self._find_intact(after)
        assert not [one.path for one in lost], "the last intact file is gone"
        for name, content in after.files.items():
            if "/" in name and before.files.get(name) != content:
                assert after.decrypt(name), f"{name} has another key"
            elif "/" in name and before.decrypt(name):
                assert after.decrypt(name), f"{name} became unreadable"

    # What the panel does

    def snapshot(self):
        if not self.log:
            self.revision += 1
        elif self.originals:
            self.segment()
        self.now += 1200
        is_manual = self.random.random() < 0.15
        content = self.random.randbytes(SIZE)
        row = store_snapshot(
            self.home.parent,
            content,
            cluster_uuid=self.uuid,
            cluster_id=self.cluster.etcd_id,
            taken_at=f"{datetime.fromtimestamp(self.now, UTC):%Y-%m-%dT%H:%M:%SZ}",
            revision=self.revision,
            reason="manual" if is_manual else "scheduled",
            change_log=self.log and f"{self.log}/0",
            schedule_version=SnapshotSchedule.objects.get().version,
        )
        content += hashlib.sha256(content).digest()
        self.originals.append(Original(f"{row.key}.db", content, self.revision))
        if is_manual:
            self.permanent.add(self.originals[-1])

    def segment(self):
        if not self.log:
            return
        since, self.now, self.revision = self.now, self.now + 600, self.revision + 1
        changes = etcdrpc.WatchResponse()
        changes.events.add().kv.mod_revision = self.revision
        content = pack_records([(CHANGES, self.now, changes.SerializeToString())])
        one = Segment(self.log, self.revision, since, self.revision, since, self.now)
        size, _ = ChangeLogFolder(self.home, self.uuid).receive(one, [content])
        ChangeSegment.add(self.uuid, one, size=size)
        path = f"{self.uuid}/changes/{one.name}"
        self.originals.append(Original(path, content, self.revision))

    def sync(self):
        self._sync()
        self._check_reports()

    def retention(self):
        SnapshotSchedule.objects.update(
            hourly=self.random.randrange(3), daily=0, weekly=0
        )
        self._catalog().maintain()

    def cap(self):
        self.max_bytes = self.random.randrange(1, 4) * (SIZE + 4000)
        self._catalog().maintain()

    def drill(self):
        """Read what a drill reads: the small files, the last snapshot and the log."""
        destination, stored = (
            Destination.objects.get(),
            DestinationFiles(self.vault).files,
        )
        with suppress(BackendError):
            files = open_read_only(destination)
            inspector = CopyInspector(destination, files, self.uuid)
            faults = list(inspector.inspect().faults)
            for key in sorted(files.keys())[-1:]:
                try:
                    list(files.read_chunks(key))
                except BackendError as error:
                    faults.append(inspector.find_snapshot_fault(key, error))
                    if destination.copies.filter(snapshot__key=key).exists():
                        self.unnoticed.discard(stored[f"{key}.db.age"])
            for _, name in files.list_segments():
                try:
                    list(files.read_segment(self.uuid, name))
                except BackendError as error:
                    segment = Segment.parse(name)
                    faults.append(inspector.find_segment_fault(segment, error))
            faults = tuple(filter(None, faults))
            record(DrillReport(passed=not faults, files=faults))

    def repair(self):
        with suppress(PanelError):
            repair_destination(ACTOR, "vault", passphrase=PASSPHRASE)
        self.sync()

    def verify(self):
        """Read the local snapshots, as downloads and verifications do."""
        local = read_all(self.home)
        for row in queries.snapshot_list()[0]:
            with suppress(PanelError):
                actions.open_snapshot(ACTOR, row.id)
            self.unnoticed.discard(local.get(row.path.removeprefix("snapshots/")))

    def add_again(self, folder=None):
        key = Destination.objects.get().secrets.identity
        at_risk = DestinationFiles(self.vault).list_opened_only_by(key)
        actions.remove_destination(
            ACTOR, "vault", confirm="vault", accept=["only_copies"]
        )
        kept = {one.identity for one in KeptKey.load_all()}
        assert key in kept or not at_risk, f"the only key of {at_risk} is discarded"
        self.vault = folder or self.vault
        self._add_destination()
        self.sync()

    def new_panel(self):
        """Restore by name on an empty panel, which must warn of newer data."""
        stored = DestinationFiles(self.vault)
        with self.as_new_panel():
            if Destination.objects.get().code or not Snapshot.objects.exists():
                return
            try:
                chosen = find_snapshot("a")
                row = Snapshot.objects.get(pk=chosen)
                warnings = list(snapshot_warnings(row))
                preview_restore(
                    chosen,
                    "b",
                    hosts=("world",),
                    accept=[one.code for one in warnings],
                    settings=RestoreSettings(),
                )
            except PanelError:
                snapshots = (one for one in self.originals if one.is_snapshot)
                assert not any(map(stored.can_restore, snapshots))
                return
        (original,) = (one for one in self.originals if one.path == f"{row.key}.db")
        assert stored.can_restore(original, self.changed)
        if newer := {r for r in stored.list_revisions() if r > row.revision}:
            assert f"-r{max(newer)}" in " ".join(str(one.text) for one in warnings)

    def follow_advice(self):
        """Each finding about copies ends, or it names the revisions that are lost."""
        for _ in range(6):
            self.sync()
            found = [
                one
                for one in self._judge()
                if one.code in {"destination_failing", "faulty_copies"}
                and "leave the restore window" not in str(one.remedies[0].text)
            ]
            if not found:
                return
            print(found[0].summary, found[0].remedies[0].text)  # noqa: T201 (shown with a failure)
            self._follow(found[0].remedies[0])
        pytest.fail(f"The advice does not end {found}")

    def _follow(self, remedy):
        advice = " ".join((str(remedy.text), *remedy.commands))
        if "add it again" in advice and self.random.random() < 0.5:
            self._follow_to_removal()  # a user may take any of the alternatives
            return
        if "run a recovery drill" in advice:
            self.drill()
            self.repair()
        if "destination repair" in advice:
            self.repair()
            advice += " ".join(list_next_commands(destination_repair("vault").lost))
        for prefix in re.findall(r"snapshot delete (\w+)", advice):
            actions.delete_snapshot(
                ACTOR, find_snapshot(prefix), accept=["base_snapshot"]
            )
        is_failing = Destination.objects.get().code
        if is_failing and "another folder" in advice:
            (other := self.folder / uuid.uuid4().hex).mkdir()
            self.add_again(other)
        elif is_failing and "add it again" in advice:
            self._follow_to_removal()

    def _follow_to_removal(self):
        key = Destination.objects.get().secrets.identity
        at_risk = DestinationFiles(self.vault).list_opened_only_by(key)
        assert not at_risk, f"the advice discards the only key of {at_risk}"
        self.add_again()

    # Faults

    def damage_copy(self):
        self._damage(self.vault, lambda name: "/" in name or name == KEY_FILE)

    def damage_original(self):
        self._damage(self.home, lambda name: name.startswith(self.uuid))

    def swap_key_file(self):
        key_file = lock_quickly(encryption.new_identity(), PASSPHRASE)
        (self.vault / KEY_FILE).write_bytes(key_file)

    def expire(self):
        """Delete all that is older than some time, as a bucket's expiry rule does."""
        files = read_all(self.vault).items()
        names = [name for name, content in self.written if (name, content) in files]
        for name in names[: self.random.randint(2, max(len(names), 2))]:
            print("  expire", name)  # noqa: T201 (shown with a failure)
            (self.vault / name).unlink()

    def _note_writes(self):
        """Within one step, the marker and the key file come first."""
        files = read_all(self.vault).items()
        self.written |= dict.fromkeys(sorted(files, key=lambda f: ("/" in f[0], f[0])))

    def unmount(self):
        shutil.rmtree(self.disk, ignore_errors=True)
        self.vault.rename(self.disk)
        self.vault.mkdir()

    def remount(self):
        self._put_back(self.disk)
        shutil.rmtree(self.disk, ignore_errors=True)

    def remember(self):
        shutil.rmtree(self.past, ignore_errors=True)
        shutil.copytree(self.vault, self.past)

    def roll_back(self):
        self._put_back(self.past)

    def _put_back(self, earlier):
        if earlier.exists():
            shutil.rmtree(self.vault)
            shutil.copytree(earlier, self.vault)
            self.unnoticed |= self.changed

    def _damage(self, folder, is_wanted):
        """Keep the file's time, as a failing disk would."""
        files = {n: c for n, c in read_all(folder).items() if is_wanted(n) and c}
        if not files:
            return
        name = self.random.choice(sorted(files))
        file, content = folder / name, bytearray(files[name])
        kind = self.random.choice(("delete", "truncate", "change"))
        print(" ", kind, name)  # noqa: T201 (shown with a failure)
        times, where = file.stat(), self.random.random()
        if kind == "delete":
            file.unlink()
            return
        if kind == "truncate":
            del content[self.random.choice((0, int(where * len(content)), -1)) :]
        else:
            content[int(where * len(content))] ^= 0xFF
            self.changed.add(bytes(content))
            self.unnoticed.add(bytes(content))
        file.write_bytes(content)
        os.utime(file, ns=(times.st_atime_ns, times.st_mtime_ns))

    # The checks

    def _find_intact(self, stored):
        local = read_all(self.home)
        return {
            one
            for one in self.originals
            if local.get(one.path) == one.content or stored.has_data(one)
        }

    def _find_needed(self, intact):
        """Return what retention.md keeps, leaving out what depends on damage."""
        snapshots = [one for one in self.originals if one.is_snapshot]
        segments = [one for one in self.originals if not one.is_snapshot]
        has_whole_log = (
            segments and intact.issuperset(segments) and snapshots[0] in intact
        )
        log = (snapshots[0], *segments) if has_whole_log else ()
        return {*self.permanent, snapshots[-1], *log}

    def _check_reports(self):
        """What the panel reports as restorable is, and it repairs what it can."""
        stored, local = DestinationFiles(self.vault), read_all(self.home)
        by_path = {one.path: one for one in self.originals}
        is_usable = queries.destination_row("vault").usable

        def is_local(one):
            return local.get(one.path) in {one.content, *self.unnoticed}

        def is_copied(one):
            return bool(stored.key) and stored.can_restore(one, self.unnoticed)

        ((_, facts),) = load_backups([find_cluster("a")], [])
        if load_offsite(facts).copied:
            assert any(is_copied(one) for one in self.originals if one.is_snapshot)
        if not is_usable:
            return
        assert stored.key, "the passphrase does not open a usable destination"
        for row in queries.snapshot_list()[0]:
            one = by_path[row.path.removeprefix("snapshots/")]
            assert is_copied(one) or not row.intact_places, row
            assert is_local(one) or is_copied(one) or row.proof_failed, row
            assert is_copied(one) or local.get(one.path) != one.content, "not repaired"
            if row.damaged_places:
                assert "faulty_copies" in {
                    w.code for w in queries.cluster_page("a").warnings
                }
        self._check_window(lambda one: is_local(one) or is_copied(one))

    def _check_window(self, is_restorable):
        by_path = {one.path: one for one in self.originals}
        segments = {one.revision: one for one in self.originals if not one.is_snapshot}
        for span in load_window(self.uuid).ranges:
            base = by_path[f"{span.run.find_base(span.last).key}.db"]
            needed = map(segments.get, range(base.revision + 1, span.last + 1))
            for one in (base, *needed):
                assert is_restorable(one), f"the window needs {one.path}"

    # The panel's parts

    def _judge(self):
        ((_, facts),) = load_backups(
            [find_cluster("a")], list(Destination.objects.all())
        )
        return judge_backups(facts)


@pytest.mark.parametrize("number", range(seed(), seed() + EXAMPLES))
def test_what_is_reported_as_restorable_is(
    cluster, settings, tmp_path, monkeypatch, number
):
    settings.PANEL_HOME = tmp_path / "home"
    for module in (destination, encryption):
        monkeypatch.setattr(module, "lock_identity", lock_quickly)
    story, weights = Story(number, settings, tmp_path), Counter(PANEL_STEPS | FAULTS)
    for step in story.random.choices(list(weights), weights.values(), k=STEPS):
        story.run(step)
    story.follow_advice()
