"""The steps for a member of an external cluster that is down, lost or damaged."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from clusters.core.errors import ConflictError
from clusters.core.external import client_scripts, service_scripts
from clusters.core.external.inspection_steps import inspection_steps
from clusters.core.external.join_steps import KEEP_OFF_NOTE, join_steps
from clusters.core.external.repair_machines import Machines
from clusters.core.repair import own_procedures
from clusters.core.repair.assumptions import AssumedCluster
from clusters.core.repair.facts import Plan, StepKind
from clusters.core.repair.manual_steps import ManualStep, Script, digest
from clusters.core.repair.repair_source import RepairSource
from clusters.core.repair.restore_targets import RestoreTarget
from clusters.core.text import NOTHING, Text, say

_LOST = say("Its data is lost")
_ONLY_COPY = say("It has the only copy")


class MemberRepair:
    """Builds the steps for a member, by name or ID; raises SpecError if unknown."""

    def __init__(
        self, source: RepairSource, target: RestoreTarget, member: str
    ) -> None:
        self._source, self.machines = source, Machines(source, target)
        self._name = self._find(member)
        self._member = self.machines.members[self._name]
        self._others = [name for name in self.machines.ranked() if name != self._name]

    def _find(self, member: str) -> str:
        listed = (name for name, m in self.machines.members.items() if m.id)
        return self.machines.find(member, listed)

    @property
    def command(self) -> str:
        """The `etcdpanel repair` that runs these steps, or "" if it cannot."""
        is_serving = self._member.id in self._source.answering
        is_rebuilt = is_serving and not self._member.is_learner
        return self.machines.format_repair_command(
            [self._name], [f"--member={self._name}"] if is_rebuilt else []
        )

    def notes(self) -> Iterator[Text]:
        """Yield what the operator must know before the first step."""
        yield from self.machines.list_notes()
        if self._source.has_different_data and self._others:
            voters = self.machines.voters
            yield say(
                "The new member copies the leader's data. First make a member with the "
                "right data the leader, with “etcdctl move-leader ID”: {ids}.",
                ids=", ".join(f"{voters[name].id} ({name})" for name in self._others),
            )

    def steps(self) -> Iterator[ManualStep]:
        source, machines, name = self._source, self.machines, self._name
        answers = self._member.id in source.answering
        if self._member.is_learner and answers and machines.has_scripts:
            plan = self._assume().plan_start(name, runs=True, is_bloated=False)
            yield from self._render(plan)
            return
        names = list(machines.voters) if source.has_different_data else [name]
        yield from inspection_steps(machines, names, self._others)
        if not machines.has_scripts:
            yield from own_procedures.member_steps(machines.installer, name)
            return
        is_wrong = self._member.id in {*source.damaged, *source.given_up}
        may_restart = not (is_wrong or (source.has_different_data and answers))
        if may_restart and self._others:
            plan = self._assume().plan_start(
                name, runs=False, is_bloated=source.is_full
            )
            yield from self._render(plan)
        yield from self._replace(_LOST if may_restart else NOTHING)

    def _assume(self, *alarms: str) -> AssumedCluster:
        members = {name: self.machines.members[name] for name in self._others}
        return AssumedCluster(members | {self._name: self._member}, alarms)

    def _replace(self, section: Text) -> Iterator[ManualStep]:
        try:
            plan = self._assume(self._name).plan_rebuild(self._name, is_listed=True)
        except ConflictError:
            text = say(
                "The other voters cannot replace its data without it. Stop it and get "
                "the steps again: they then start or restore it."
            )
            yield ManualStep("restore", say("Otherwise, restore a snapshot"), text)
            return
        steps = list(self._render(plan))
        if self._source.is_full:  # a new member repeats the old writes
            steps.append(replace(self._defragment(), name="defragment-new"))
        yield from (replace(step, section=section) for step in steps)
        yield self._decide()

    def _decide(self) -> ManualStep:
        text = say(
            "Only if the comparison shows that the cluster has lost your keys, or has "
            "diverged, and you keep the data of {name}: get the steps that give up the "
            "other members with “{command}”.",
            name=self._name,
            command=self.machines.format_steps_command(keep=self._name),
        )
        title = say("Keep the data of {name} instead", name=self._name)
        return ManualStep("keep", title, text, section=_ONLY_COPY)

    def _render(self, plan: Plan) -> Iterator[ManualStep]:
        writers = {
            StepKind.START: self._restart,
            StepKind.DEFRAGMENT: self._defragment,
            StepKind.PROMOTE: self._promote,
            StepKind.STOP: self._stop,
            StepKind.REMOVE: self._remove,
            StepKind.DISARM: self._disarm,
        }
        for step in plan.steps:
            if step.kind is StepKind.JOIN:
                token = f"rejoin-{digest(self._member.id)}"
                connect = self._connect(self._others)
                yield from join_steps(self.machines, [step.name], connect, token)
            else:
                yield writers[step.kind]()

    def _connect(self, names: Sequence[str]) -> list[str]:
        return self.machines.connect(names, cluster_id=self._source.cluster_id)

    def _require_others(self) -> list[str]:
        connect, key = self._connect(self._others), self._member.id
        return [*connect, *client_scripts.require_others_lines(key, is_removed=False)]

    def _restart(self) -> ManualStep:
        connect, others = self._connect([self._name]), self._connect(self._others)
        refusal = self.machines.describe_not_kept(self._name)
        return ManualStep(
            "restart",
            say("Restart it if it has its data"),
            say(
                "The script starts it only if the cluster contains its data. If it "
                "serves afterwards and no CORRUPT alarm names it, it needs no rebuild."
            ),
            self.machines.each(
                [self._name],
                lambda m: service_scripts.restart_script(
                    m, self._source.cluster_id, connect, others, refusal
                ),
            ),
        )

    def _defragment(self) -> ManualStep:
        name = self._name
        return ManualStep(
            "defragment",
            say("Defragment {name}", name=name),
            say(
                "It has missed the defragmentation of the others, so the next write "
                "would raise NOSPACE again. First free the space on them."
            ),
            (Script(name, client_scripts.defragment_script(self._connect([name]))),),
        )

    def _promote(self) -> ManualStep:
        name, connect = self._name, self._connect(self.machines.ranked())
        return ManualStep(
            "promote",
            say("Promote {name}", name=name),
            say("It runs as a learner. Skip this if it is meant to remain one."),
            (Script(name, client_scripts.promote_script(connect, self._member.id)),),
        )

    def _stop(self) -> ManualStep:
        own, others = self.machines.urls([self._name]), self._require_others()
        refusal = self.machines.describe_not_kept(self._name)
        return ManualStep(
            "stop",
            say("Keep {names} off, also after a reboot", names=self._name),
            self.machines.describe_stop(
                say(
                    "The script refuses if the member may have the only copy, or if "
                    "the quorum needs it. Skip this only if the machine is gone."
                )
            ),
            self.machines.each(
                [self._name],
                lambda m: service_scripts.stop_member_script(m, own, others, refusal),
            ),
        )

    def _remove(self) -> ManualStep:
        source, name = self._source, self._name
        reached = source.highest_revision
        if source.has_different_data:  # the right copy can have the lowest
            reached = min(filter(None, source.answering.values()), default=0)
        script = client_scripts.remove_script(
            self._connect(self._others),
            self._member.id,
            self.machines.urls([name]),
            reached,
        )
        return ManualStep(
            "remove",
            say("Remove {name} from the cluster", name=name),
            say(
                "The script checks that the remaining voters keep a quorum. If several "
                "members are lost, remove them all before you add one."
            ),
            (Script(self._others[0], script),),
        )

    def _disarm(self) -> ManualStep:
        script = client_scripts.disarm_script(
            self._connect(self._others), self._member.id
        )
        return ManualStep(
            "disarm",
            say("Disarm a CORRUPT alarm, if there is one"),
            say("The alarm outlasts its member. First replace every damaged member."),
            (Script(self._others[0], script),),
        )


class MemberRejoin(MemberRepair):
    """Only adds a former voter, which is unlisted or was added but has not started.

    It must not be restarted: its data belongs to the old member. `member` may also be
    an endpoint that belongs to no member.
    """

    def _find(self, member: str) -> str:
        self.machines.add_endpoint(member)
        return self.machines.find(member, self.machines.members)

    def notes(self) -> Iterator[Text]:
        yield from super().notes()
        yield KEEP_OFF_NOTE
        if (member := self._member).id and not member.name:
            yield say(
                "{id} was added with the peer URL {urls}, but has not started. Run the "
                "steps on that machine. If the URL is wrong, run “etcdctl member "
                "remove {id}” instead.",
                id=member.id,
                urls=", ".join(filter(str.isprintable, member.peer_urls)),
            )

    def steps(self) -> Iterator[ManualStep]:
        machines, name = self.machines, self._name
        if self._member.is_learner:  # its ID is the new one, which needs no removal
            machines.members[name] = replace(self._member, id="", is_learner=False)
        yield from inspection_steps(machines, [name], self._others)
        if machines.has_scripts:
            yield from self._render(self._assume().plan_rebuild(name, is_listed=False))
            yield self._decide()
        else:
            yield from own_procedures.member_steps(
                machines.installer, name, may_restart=False
            )
