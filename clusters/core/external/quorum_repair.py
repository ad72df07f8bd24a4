"""The steps for an external cluster that has lost its quorum."""

import shlex
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace

from clusters.core.backups.revisions import FIRST_WITH_BUMP
from clusters.core.errors import ConflictError
from clusters.core.etcd.releases import Version
from clusters.core.external import (
    client_scripts,
    service_scripts,
    survivor_scripts,
)
from clusters.core.external.inspection_steps import inspection_steps
from clusters.core.external.join_steps import KEEP_OFF_NOTE, join_steps
from clusters.core.external.machine_scripts import Machine, start_added_script
from clusters.core.external.repair_machines import Machines
from clusters.core.repair import manual_steps, own_procedures
from clusters.core.repair.assumptions import AssumedCluster
from clusters.core.repair.facts import Plan, StepKind
from clusters.core.repair.fingerprints import FOLDER
from clusters.core.repair.manual_steps import ManualStep
from clusters.core.repair.repair_source import RepairSource
from clusters.core.repair.restore_targets import RestoreTarget
from clusters.core.text import Text, say, sentences

_LOST = say("Their data is lost")


class QuorumRepair:
    """Builds the steps; raises SpecError if a `chosen` member is not a voter.

    By default, the data is restored onto the most advanced member that answers. With
    a member to `keep`, the steps start no other, and may end a quorum.
    """

    def __init__(
        self,
        source: RepairSource,
        target: RestoreTarget,
        chosen: Sequence[str] = (),
        keep: str = "",
    ) -> None:
        self._source = source
        self.machines = machines = Machines(source, target)
        self._installer = machines.installer
        machines.add_former_voter(keep)
        self._keep = keep and machines.find(keep, machines.voters, "keep")
        chosen = chosen or [self._keep] * bool(keep)
        self._chosen = machines.choose(chosen) or machines.ranked()[:1]
        self._others = [name for name in machines.voters if name not in self._chosen]
        unfit = {*source.damaged, *source.given_up}
        revisions = [n for key, n in source.answering.items() if key not in unfit]
        self._is_guess = not (chosen or revisions)
        self._best = 0 if keep else max([source.backup_revision, *revisions])
        self._is_kubernetes = self._installer.is_kubernetes or bool(source.application)

    @property
    def command(self) -> str:
        """The `etcdpanel repair` that runs these steps, or "" if it cannot."""
        flags = (
            [f"--keep={self._keep}"] if self.machines.are_known and self._keep else []
        )
        return self.machines.format_repair_command(list(self.machines.voters), flags)

    def notes(self) -> Iterator[Text]:
        """Yield what the operator must know before the first step."""
        machines = self.machines
        yield from machines.list_notes()
        if not machines.has_scripts:
            return
        yield say(
            "First install etcd, etcdctl and etcdutl on the machines, from the "
            "archive of the members' etcd release. If that is older than {version}, "
            "take etcdutl from the latest 3.5 release.",
            version=str(FIRST_WITH_BUMP),
        )
        if self._is_guess:
            yield say(
                "No member answers with usable data, so a restore would go onto "
                "{name}. If its machine is gone, choose another (--member).",
                name=", ".join(self._chosen),
            )
        if not machines.are_known:
            yield say(
                "The members could not be listed, so each endpoint stands for a "
                "machine. If a member's own endpoint is missing, add it and get these "
                "steps again. A script may ask you to set MEMBER_NAME and PEER_URLS.",
            )
        elif len(machines.voters) < len(self._source.members):
            yield manual_steps.LEARNERS_NOTE
        yield KEEP_OFF_NOTE

    def steps(self) -> Iterator[ManualStep]:
        source, machines = self._source, self.machines
        yield from (manual_steps.STOP_CLIENTS,) if self._keep else ()
        yield from inspection_steps(
            machines, list(machines.members), may_return=not self._keep
        )
        if not machines.has_scripts:
            others = ", ".join(self._others)
            yield from own_procedures.quorum_steps(
                self._installer, self._chosen[0], others
            )
            return
        voters = {n: m for n, m in machines.members.items() if not m.is_learner}
        unfit = [name for name, one in voters.items() if one.id in source.given_up]
        plan = AssumedCluster(machines.voters).plan_restore(self._chosen[0])
        if self._keep:
            yield from self._replace(plan)
            return
        with suppress(ConflictError):  # no member's data may be started
            yield from self._start(AssumedCluster(voters).plan_majority(unfit))
        yield from (replace(step, section=_LOST) for step in self._replace(plan))

    def _start(self, plan: Plan) -> Iterator[ManualStep]:
        source, machines = self._source, self.machines
        if not (names := plan.names(StepKind.START)):
            return
        added = [n for n in plan.names(StepKind.JOIN) if n not in machines.voters]
        needed = (len(machines.voters) + len(added)) // 2 + 1 - len(added)
        old_id = source.cluster_id

        def start(machine: Machine) -> str:
            guard = []
            if old_id:
                guard = machines.client(self._chosen)
                guard += client_scripts.refuse_restored_lines(old_id)
            guard += machines.client(n for n in machines.ranked() if n != machine.label)
            return service_scripts.start_script(machine, old_id, guard, names, needed)

        yield ManualStep(
            "start",
            say("Start the members that have their data"),
            say(
                "First correct what stopped or separated them, and stop any member "
                "that the comparison marks as stale or drop. Begin with one that it "
                "marks as keep. The script starts a member only if a majority shares "
                "the history that you keep."
            ),
            machines.each(names, start),
        )
        yield from self._start_added(added)
        check = client_scripts.quorum_script(self._client(machines.ranked()))
        yield ManualStep(
            "quorum",
            say("If a majority has its data, restore nothing"),
            say(
                "Those members elect a leader. Then save and compare again, to confirm "
                "that they have the data that you keep, and stop here: etcdpanel "
                "diagnose has the steps for any member that is still down. Continue "
                "only if the data of a majority cannot be brought back."
            ),
            machines.each(machines.voters, lambda _: check),
        )

    def _start_added(self, added: Sequence[str]) -> Iterator[ManualStep]:
        source, machines = self._source, self.machines
        urls = [url for name in added for url in machines.members[name].peer_urls]
        if not urls:
            return
        yield ManualStep(
            "start-added",
            say("Start the voter that was added but never started"),
            say(
                "It counts toward the quorum, and needs no data. Run this on the "
                "machine of {urls}. If the script prints flags, start etcd with them "
                "and that peer URL. If no machine can have that address, go on.",
                urls=", ".join(filter(str.isprintable, urls)),
            ),
            machines.each(
                added,
                lambda m: start_added_script(m, source.cluster_id, source.members),
            ),
        )

    def _replace(self, plan: Plan) -> Iterator[ManualStep]:
        source, machines = self._source, self.machines
        stopped = sorted(plan.names(StepKind.STOP), key=lambda name: name == self._keep)
        yield self._stop([*stopped, *(n for n in machines.members if n not in stopped)])
        yield self._restore()
        connect = machines.connect(self._chosen, old_id=source.cluster_id)
        yield self._verify(connect)
        yield self._alarms(connect)
        if source.cluster:
            yield manual_steps.accept_step(source.cluster)
        token = manual_steps.digest([member.id for member in source.members])
        joined = [name for name in plan.names(StepKind.JOIN) if name in self._others]
        yield from join_steps(machines, joined, connect, f"rejoin-{token}")

    def _client(self, names: Sequence[str]) -> list[str]:
        expected = f"cluster_id={shlex.quote(self._source.cluster_id)}"
        return [*self.machines.client(names), f"{expected}; least={self._best}"]

    def _stop(self, names: Sequence[str]) -> ManualStep:
        machines, installer = self.machines, self._installer
        texts = [
            say(
                "Run this also on a lost machine as soon as it returns: old members "
                "could form a second cluster. The script refuses to end a quorum that "
                "you have not given up. Go on only after it has succeeded on each."
            )
        ]
        if self._is_kubernetes:
            texts.append(manual_steps.KUBERNETES_NOTES[0])
        if installer.is_kubernetes:
            texts.append(installer.note)
        elif not self._is_kubernetes:
            texts.append(manual_steps.PATRONI_NOTE)
        return ManualStep(
            "stop",
            say("Stop all members, and keep them off"),
            machines.describe_stop(sentences(*texts)),
            machines.each(
                names,
                lambda m: service_scripts.stop_before_restore_script(
                    m,
                    machines.urls([m.label]),
                    machines.client([m.label, *machines.ranked()]),
                    is_chosen=bool(self._keep),
                ),
            ),
        )

    def _restore(self) -> ManualStep:
        source, machines = self._source, self.machines
        several = self._chosen if len(self._chosen) > 1 else []
        texts = [
            say(
                "Copy the file that you keep into the folder {folder} on {names}, or "
                "set RESTORE_FILE to its path. The script raises the revision, so that "
                "clients notice the restore. Writes that only the lost members had are "
                "lost, even if they were acknowledged.",
                folder=FOLDER,
                names=", ".join(self._chosen),
            ),
            say(
                "Set RESTORE_FILE to a copy of the same file on each of them, even if "
                "revisions are equal. With different files, they form no quorum."
            )
            if several
            else say(
                "On a new address, set PEER_URLS unless the installer's settings have "
                "it, and in the later steps MEMBER_URLS to the new client URL."
            ),
        ]
        if self._others:
            texts.append(
                say("First export LOST with the names of the members that had no file.")
            )
        version = Version.parse(source.version) or FIRST_WITH_BUMP
        if version < manual_steps.FIRST_WITHOUT_V2 and not self._is_kubernetes:
            texts.append(manual_steps.V2_NOTE)
        restore = survivor_scripts.SurvivorRestore(
            old_id=source.cluster_id,
            initial_cluster=",".join(
                f"{name}={url}"
                for name in several
                for url in machines.voters[name].peer_urls
            ),
            others=self._others,
            guard=[*self._client(self._others), *client_scripts.REFUSE_QUORUM],
            bump=manual_steps.rounded_bump(self._best, source.highest_revision),
        )
        return ManualStep(
            "restore",
            say("Restore the data that you keep"),
            sentences(*texts),
            machines.each(self._chosen, restore.script),
        )

    def _alarms(self, connect: Sequence[str]) -> ManualStep:
        machines = self.machines
        names = {m.id: name for name, m in machines.members.items() if m.id}
        script = survivor_scripts.alarms_script(connect, names)
        return ManualStep(
            "alarms",
            say("Disarm the alarms that came with the data"),
            say(
                "They block writes. If CORRUPT names the member whose data you "
                "restored, stop etcd and restore other data instead. NOSPACE returns "
                "if the database is still full; “etcdpanel diagnose” then shows how to "
                "free space."
            ),
            machines.each(self._chosen[:1], lambda _: script),
        )

    def _verify(self, connect: Sequence[str]) -> ManualStep:
        script = client_scripts.await_script(connect)
        each = self.machines.each(self._chosen[:1], lambda _: script)
        text = manual_steps.describe_clients(is_kubernetes=self._is_kubernetes)
        return ManualStep("verify", say("Wait for the new quorum"), text, each)
