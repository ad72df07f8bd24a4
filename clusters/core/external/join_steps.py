"""The steps that add members to a running external cluster, one at a time."""

from collections.abc import Iterator, Sequence

from clusters.core.etcd.releases import Version
from clusters.core.external import data_scripts
from clusters.core.external import join_scripts as scripts
from clusters.core.external.machine_scripts import Machine
from clusters.core.external.repair_machines import Machines
from clusters.core.external.survivor_scripts import is_restored_lines
from clusters.core.repair.manual_steps import ManualStep
from clusters.core.repair.restore_scripts import subshell
from clusters.core.repair.restore_targets import Installer
from clusters.core.text import Text, say, sentences

_FIRST_WITH_LEARNERS = Version(3, 4, 0)
KEEP_OFF_NOTE = say(
    "After a restore, keep etcd off on the other machines until you add them again, "
    "also if they come back later. Old members could form a second cluster and accept "
    "writes."
)


def join_steps(
    machines: Machines,
    names: Sequence[str],
    connect: Sequence[str],
    token: str,
    *,
    gives_up_data: bool = False,
) -> Iterator[ManualStep]:
    """Yield the steps for the named members; `connect` finds the running cluster.

    The user `gives_up_data` of all members by choosing to restore a snapshot.
    """
    installer = machines.installer
    version = Version.parse(machines.source.version) or _FIRST_WITH_LEARNERS

    def build(machine: Machine, *, add: bool = True, finish: bool = True) -> str:
        lines = scripts.opening_lines(machine, connect)
        if add:
            as_learner = version >= _FIRST_WITH_LEARNERS
            consent = _consent_lines(machines, machine)
            if gives_up_data:
                consent = ["require_consent() { :; }"]
            lines += scripts.add_lines(machine, token, consent, as_learner=as_learner)
        if finish:
            stays_learner = machine.member.is_learner and machine.member.client_urls
            urls = machines.urls(n for n in machines.ranked() if n != machine.label)
            lines += scripts.finish_lines(urls, promote=not stays_learner)
        return subshell(*lines)

    if names and installer.start:
        title = say("Add each missing member again")
        description = sentences(
            _describe(installer, f"before-{token}"), *_notes(installer)
        )
        yield ManualStep("join", title, description, machines.each(names, build))
        return
    for number, name in enumerate(names, 1):
        yield ManualStep(
            f"add-{number}",
            say("Add {name} again", name=name),
            say(
                "Stop its etcd first. "
                "This keeps its old data as {folder}, adds it as a learner and prints "
                "two flags. Start etcd with them in place of its initial cluster or "
                "discovery settings. If its address has changed, set PEER_URLS first.",
                folder=f"before-{token}",
            ),
            machines.each([name], lambda machine: build(machine, finish=False)),
        )
        yield ManualStep(
            f"promote-{number}",
            say("Wait until {name} has joined", name=name),
            say("A former voter is promoted as soon as it has caught up."),
            machines.each([name], lambda machine: build(machine, add=False)),
        )


def _consent_lines(machines: Machines, machine: Machine) -> list[str]:
    is_kept = f"{data_scripts.CLUSTER_IS_KEPT} && require_same_cluster"
    is_safe = f"is_restored || {{ {is_kept}; }}"
    own = machines.urls([machine.label])
    refusal = machines.describe_not_kept(machine.label, is_listed=False)
    return [
        *is_restored_lines(machines.source.cluster_id),
        *data_scripts.REQUIRE_SAME_CLUSTER,
        *data_scripts.consent_lines(own, is_safe, refusal),
    ]


def _notes(installer: Installer) -> Iterator[Text]:
    if installer.is_static_pod:
        yield say(
            "Before a new machine joins, delete the old Node with kubectl delete node."
        )


def _describe(installer: Installer, folder: str) -> Text:
    first = say(
        "Finish one member before the next. This keeps its old data as {folder}, adds "
        "it as a learner, sets its initial cluster in {config}, starts it, and "
        "promotes it if it was a voter.",
        folder=folder,
        config=installer.config,
    )
    then = (
        say(
            "On a new machine, run kubeadm join --control-plane instead, with the "
            "--certificate-key from kubeadm init phase upload-certs --upload-certs."
        )
        if installer.is_static_pod
        else say(
            "On a new machine, first install etcd with its settings and certificates, "
            "but do not start it."
        )
    )
    return sentences(first, then)
