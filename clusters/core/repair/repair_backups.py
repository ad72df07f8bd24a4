"""What the panel's backups add to the repair of a lost quorum."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from clusters.core.backups.choice import Choice
from clusters.core.health.watermark import RevisionWatermark
from clusters.core.repair.manual_steps import ManualStep, Script
from clusters.core.text import Text, say


@dataclass(frozen=True, kw_only=True, slots=True)
class KnownData:
    """The revision of each survivor by name (0 if unknown), and the newest backup.

    `snapshot_id` is empty while only the change log has the backup's revision.
    """

    cluster: str
    survivors: Mapping[str, int]
    backup: Choice | None
    snapshot_id: str
    reached: RevisionWatermark
    has_password: bool

    def notes(self) -> Iterator[Text]:
        """Compare the sources, and say which writes a restore may lack."""
        known = {name: number for name, number in self.survivors.items() if number}
        for name, revision in known.items():
            yield say("{name} has revision {revision}.", name=name, revision=revision)
        yield from self._describe_backup()
        best = max((*known.values(), self.backup.revision if self.backup else 0))
        if not (best and self.reached.highest_revision):
            return
        if best < self.reached.highest_revision:
            yield say(
                "The cluster had reached revision {seen}. Unless a member's data has "
                "more, a restore lacks all writes after revision {revision}.",
                revision=best,
                seen=self.reached.highest_revision,
            )
        else:
            yield say(
                "The panel has seen no write after revision {revision}. A restore "
                "lacks any that only the lost members had applied.",
                revision=best,
            )

    def _describe_backup(self) -> Iterator[Text]:
        if self.backup is None:
            yield say("The panel has no backup of the cluster's current data.")
            return
        yield self.backup.timing
        if self.backup.has_failed_test:
            yield say("It is damaged, or has failed its test restore.")

    def steps(self) -> Iterator[ManualStep]:
        """Yield a step that stores the most advanced data, if no snapshot has it."""
        save = f"etcdpanel snapshot save {self.cluster}"
        survivor = max(self.survivors.values(), default=0)
        logged = self.backup.revision if self.backup else 0
        if logged > survivor and not self.snapshot_id:
            yield ManualStep(
                "panel-log",
                say("Write the change log to a snapshot"),
                say(
                    "The change log may have the most advanced data. Afterwards, show "
                    "these steps again: only then do they use it. If it fails, "
                    "“etcdpanel cluster restore-commands {name}” uses the newest "
                    "snapshot.",
                    name=self.cluster,
                ),
                (Script("", f"{save} --at latest --wait"),),
            )
        # etcd checks no password without a quorum.
        elif survivor > logged and not self.has_password:
            yield ManualStep(
                "panel-snapshot",
                say("Save a survivor in the panel"),
                say("This keeps a copy away from the machines. If it fails, go on."),
                (Script("", f"{save} --wait"),),
            )
