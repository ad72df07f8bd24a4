"""The steps for an external cluster that has lost its quorum."""

import shlex
from collections.abc import Iterator, Sequence

from clusters.core.backups.revisions import FIRST_WITH_BUMP
from clusters.core.etcd.releases import Version
from clusters.core.external import client_scripts, manual_steps, survivor_scripts
from clusters.core.external.join_steps import KEEP_OFF_NOTE, KILLS_PODS_NOTE, join_steps
from clusters.core.external.keep_off_step import keep_off_steps
from clusters.core.external.machine_scripts import (
    look_script,
    start_added_script,
    start_survivor_script,
)
from clusters.core.external.manual_steps import ManualStep, Script, sentences
from clusters.core.external.repair_machines import Machines
from clusters.core.external.repair_source import RepairSource
from clusters.core.external.restore_scripts import subshell
from clusters.core.external.restore_targets import RestoreTarget
from clusters.core.external.snapshots import OPENSHIFT
from clusters.core.text import Text, say

_MISSING_WRITES = say(
    "Writes that this data lacks are lost, even if they were acknowledged: those that "
    "only the lost members had applied and, if the survivor crashed, possibly its last "
    "ones."
)


class QuorumRepair:
    """Builds the steps; raises SpecError if a `chosen` member is not a voter.

    By default, the data is restored onto the most advanced member that answers.
    """

    def __init__(
        self, source: RepairSource, target: RestoreTarget, chosen: Sequence[str] = ()
    ) -> None:
        self._source, self._target = source, target
        self._machines = machines = Machines(source, target)
        self._installer = machines.installer
        self._chosen = machines.choose(chosen) or machines.ranked()[:1]
        self._others = [name for name in machines.voters if name not in self._chosen]
        self._digest = manual_steps.digest(
            source.cluster_id or sorted(source.endpoints)
        )
        unfit = {*source.damaged, *source.given_up}
        revisions = [n for key, n in source.answering.items() if key not in unfit]
        self._is_guess = not (chosen or revisions)
        self._best = max([source.backup_revision, *revisions])
        self._prefix = f"etcd-{self._digest}"
        self._is_kubernetes = self._installer.is_kubernetes or bool(source.application)

    def notes(self) -> Iterator[Text]:
        """Yield what the operator must know before the first step."""
        if self._source.application == OPENSHIFT:
            return
        yield say(
            "Restart no member before you have saved it: without a quorum, a restarted "
            "member answers no requests."
        )
        yield from manual_steps.REPAIR_NOTES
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
        if not self._machines.are_known:
            yield say(
                "The members could not be listed, so each endpoint stands for a "
                "machine. If a member's own endpoint is missing, add it and get these "
                "steps again. A script may ask you to set MEMBER_NAME and PEER_URLS.",
            )
        elif len(self._machines.voters) < len(self._source.members):
            yield manual_steps.LEARNERS_NOTE
        yield KEEP_OFF_NOTE

    def steps(self) -> Iterator[ManualStep]:
        source, machines = self._source, self._machines
        if source.application == OPENSHIFT:
            yield manual_steps.OPENSHIFT_STEP
            return
        yield from self._try_without_restore()
        yield self._stop()
        yield self._compare()
        if source.backup_id:
            yield self._backup()
        yield from keep_off_steps(machines, self._others)
        program = self._installer.reset_program
        yield self._reset(program) if program else self._restore()
        # A reset keeps the cluster ID.
        old_id = "" if program else source.cluster_id
        connect = machines.connect(self._chosen, old_id=old_id)
        yield self._verify(connect)
        yield self._alarms(connect)
        if source.cluster and not program:
            yield manual_steps.accept_step(source.cluster)
        token = manual_steps.digest([member.id for member in source.members])
        yield from join_steps(machines, self._others, connect, f"rejoin-{token}")

    def _try_without_restore(self) -> Iterator[ManualStep]:
        machines = self._machines
        yield ManualStep(
            "look",
            say("Check the machines"),
            say(
                "A member that does not answer may only be unreachable from here. Find "
                "out which members run and which still have their data. Skip the "
                "machines that are gone until you add their replacements."
            ),
            machines.each(machines.members, look_script),
        )
        yield ManualStep(
            "save",
            say("Save each survivor"),
            say(
                "This takes a snapshot, or else copies the data directory: a stopped "
                "member gives no snapshot, and a password login needs a quorum. The "
                "files contain all keys and secrets."
            ),
            machines.each(
                machines.members,
                lambda m: survivor_scripts.save_script(
                    m, machines.client([m.label]), self._prefix, self._source
                ),
            ),
        )
        guard, given_up = [], self._source.given_up
        if old_id := self._source.cluster_id:
            guard = machines.client(self._chosen)
            guard += client_scripts.refuse_restored_lines(old_id)
        yield ManualStep(
            "start",
            say("Start the members that have their data"),
            say(
                "First correct what stopped or separated them. Leave running members "
                "alone, and start none without its data."
            ),
            machines.each(
                (name for name, m in machines.voters.items() if m.id not in given_up),
                lambda m: start_survivor_script(m, old_id, guard),
            ),
        )
        yield from self._start_added()
        check = client_scripts.quorum_script(self._client(machines.ranked()))
        yield ManualStep(
            "quorum",
            say("If a majority has its data, restore nothing"),
            say(
                "Those members elect a leader, and no acknowledged write is lost. Stop "
                "here, and replace any member that is still down. Continue only if the "
                "data of a majority cannot be brought back."
            ),
            machines.each(machines.voters, lambda _: check),
        )

    def _start_added(self) -> Iterator[ManualStep]:
        source, machines = self._source, self._machines
        added = {
            name: member.peer_urls
            for name, member in machines.members.items()
            if member.peer_urls and not (member.name or member.is_learner)
        }
        if not added or self._installer.reset_program:
            return
        urls = (url for each in added.values() for url in each if url.isprintable())
        yield ManualStep(
            "start-added",
            say("Start the voter that was added but never started"),
            say(
                "It counts toward the quorum, and needs no data. Run this on the "
                "machine of {urls}. If the script prints flags, start etcd with them "
                "and that peer URL. If no machine can have that address, go on.",
                urls=", ".join(urls),
            ),
            machines.each(
                added,
                lambda m: start_added_script(m, source.cluster_id, source.members),
            ),
        )

    def _client(self, names: Sequence[str]) -> list[str]:
        least = survivor_scripts.least_revision_lines(self._prefix, self._best)
        expected = f"cluster_id={shlex.quote(self._source.cluster_id)}"
        return [*self._machines.client(names), expected, *least]

    def _guard(self) -> list[str]:
        """Refuse older data, and a second cluster if the others have come back."""
        return [
            *self._client(self._others),
            *survivor_scripts.REQUIRE_NEWEST,
            *client_scripts.refuse_quorum_lines(),
        ]

    def _stop(self) -> ManualStep:
        machines, installer = self._machines, self._installer
        texts = [say("The script refuses if the cluster has a quorum.")]
        if not installer.stop:
            texts.insert(
                0, say("Stop etcd with its service manager or container runtime.")
            )
        if self._is_kubernetes and not installer.reset_program:
            texts.append(manual_steps.KUBERNETES_NOTES[0])
        if installer.is_kubernetes:
            texts.append(installer.note)
        if installer.reset_program == "rke2":
            texts.append(KILLS_PODS_NOTE)
        elif not (self._is_kubernetes or installer.reset_program):
            texts.append(
                say(
                    "If Patroni uses the cluster, note which node was the primary, and "
                    "stop Patroni on the other nodes until the quorum is back, so that "
                    "none is promoted."
                )
            )
        guard = [
            *self._client(machines.ranked()),
            *client_scripts.refuse_quorum_lines(),
        ]
        return ManualStep(
            "stop",
            say("Otherwise, stop all members"),
            sentences(*texts),
            machines.each(
                machines.members, lambda m: subshell(*m.locate(), *guard, *m.stop())
            ),
        )

    def _compare(self) -> ManualStep:
        return ManualStep(
            "compare",
            say("Find the most advanced survivor"),
            say(
                "This prints a file and its revision for each survivor. For a copied "
                "data directory, it first applies the write-ahead log. Compare "
                "revisions only within one cluster ID: an abandoned restore has a "
                "higher revision, but older data. Use no file of a member that a "
                "CORRUPT alarm has named."
            ),
            self._machines.each(
                self._machines.members,
                lambda m: survivor_scripts.compare_script(m, self._prefix),
            ),
        )

    def _backup(self) -> ManualStep:
        source, target = self._source, self._target
        words = ["etcdpanel", "cluster", "restore-commands", source.backup_id[:8]]
        words.append(f"--installer={target.installer}")
        if target.data_dir != self._installer.data_dir:
            words.append(f"--data-dir={target.data_dir}")
        if self._machines.are_known:
            words += [f"--member={name}" for name in self._chosen]
        return ManualStep(
            "backup",
            say("Use the panel's backup if it is more advanced"),
            say(
                "It has revision {revision}. If no survivor has reached that, follow "
                "the steps that this command prints instead of the remaining ones.",
                revision=str(source.backup_revision),
            ),
            (Script("", shlex.join(words)),),
        )

    def _restore(self) -> ManualStep:
        source, machines = self._source, self._machines
        bump = manual_steps.rounded_bump(self._best, source.highest_revision)
        several = self._chosen if len(self._chosen) > 1 else []
        initial_cluster = ",".join(
            f"{name}={url}"
            for name in several
            for url in machines.voters[name].peer_urls
        )
        texts = [
            say(
                "Copy the file with the highest revision into the working directory "
                "on {names}, under the same name. To use a snapshot of your own, set "
                "RESTORE_FILE to its path. The script raises the revision, so that "
                "clients notice the restore.",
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
            _MISSING_WRITES,
        ]
        version = Version.parse(source.version) or FIRST_WITH_BUMP
        if version < manual_steps.FIRST_WITHOUT_V2 and not self._is_kubernetes:
            texts.append(manual_steps.V2_NOTE)
        guard = self._guard()
        if not source.cluster_id:
            guard += survivor_scripts.CONFIRM_RESTORED
        return ManualStep(
            "restore",
            say("Restore the most advanced data"),
            sentences(*texts),
            machines.each(
                self._chosen,
                lambda m: survivor_scripts.restore_script(
                    m, self._prefix, initial_cluster, guard, bump
                ),
            ),
        )

    def _reset(self, program: str) -> ManualStep:
        text = say(
            "{program} continues with this server's own data, and does not raise the "
            "revision. If another survivor is more advanced, choose that member "
            "instead. Remove the “server:” line from {config} until the reset is done.",
            program=program,
            config=f"/etc/rancher/{program}/config.yaml",
        )
        return ManualStep(
            "reset",
            say("Reset the cluster to one member"),
            sentences(
                text,
                say(
                    "Set SERVER_FLAGS to the other flags of its service, such as "
                    "--node-ip. The data has the revision that this server printed "
                    "above."
                ),
                _MISSING_WRITES,
            ),
            self._machines.each(
                self._chosen,
                lambda m: survivor_scripts.reset_script(m, self._prefix, self._guard()),
            ),
        )

    def _alarms(self, connect: Sequence[str]) -> ManualStep:
        machines = self._machines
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
        text = say(
            "Then restart the clients that log in with a password, such as Patroni: "
            "requests with their old tokens hang. Start Patroni on the last primary "
            "first."
        )
        if self._installer.reset_program:
            text = manual_steps.KUBERNETES_NOTES[1]
        elif self._is_kubernetes:
            start = say("Then start the Kubernetes API servers that you stopped.")
            text = sentences(start, manual_steps.KUBERNETES_NOTES[1])
        script = client_scripts.await_script(connect)
        each = self._machines.each(self._chosen[:1], lambda _: script)
        return ManualStep("verify", say("Wait for the new quorum"), text, each)
