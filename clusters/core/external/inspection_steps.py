"""The steps with which every repair by hand begins: look, save and compare."""

from collections.abc import Iterator, Sequence

from clusters.core.external import data_scripts
from clusters.core.external.machine_scripts import Machine, look_script
from clusters.core.external.repair_machines import Machines
from clusters.core.repair.fingerprints import FOLDER, SUFFIX
from clusters.core.repair.manual_steps import ManualStep, Script
from clusters.core.repair.own_procedures import TALOS_SAVE
from clusters.core.repair.restore_targets import TALOS
from clusters.core.text import Text, say, sentences

_COMPARE = f"etcdpanel diagnose --compare {FOLDER}/*{SUFFIX}"


def inspection_steps(
    machines: Machines,
    names: Sequence[str],
    cluster: Sequence[str] = (),
    *,
    may_return: bool = False,
) -> Iterator[ManualStep]:
    """Yield them for the named machines. `cluster` has members that have a quorum.

    A machine `may_return` after a restore for which it was lost.
    """
    if machines.installer.reset_program == TALOS:
        yield from (TALOS_SAVE, _compare(has_scripts=False))
        return
    source = machines.source
    connect = machines.connect(cluster, cluster_id=source.cluster_id) if cluster else []

    def save(machine: Machine) -> str:
        client = machines.client([machine.label])
        answers = machine.member.id in source.answering
        own = () if machine.label in cluster else connect
        return data_scripts.save_script(machine, client, own, answers=answers)

    yield ManualStep(
        "look",
        say("Look at {name}", name=", ".join(names)),
        say(
            "Read etcd's log. A full disk, an expired certificate or a blocked port "
            "needs no new member: correct that instead. Skip the machines that are "
            "gone until you add their replacements."
        ),
        machines.each(names, look_script),
    )
    yield ManualStep(
        "save",
        say("Save the data of {names}", names=", ".join(names)),
        say(
            "This writes files to the folder {folder}. They contain all keys and "
            "secrets, so delete that folder once you no longer need them.",
            folder=FOLDER,
        ),
        machines.each(names, save),
    )
    yield from _backup(machines) if not cluster else ()
    yield _compare(has_scripts=machines.has_scripts, may_return=may_return)
    yield ManualStep(
        "apply-wal",
        say("Only if the comparison asks for it: apply the WAL"),
        say(
            "Export the COMMIT_WAL that it prints. This runs etcd on the saved copy, "
            "cut off from its peers. Then copy the new file, and compare again."
        ),
        machines.each(names, data_scripts.apply_wal_script),
    )


def _backup(machines: Machines) -> Iterator[ManualStep]:
    source = machines.source
    if source.backup_id:
        file = f"{FOLDER}/backup-{source.backup_id[:8]}{SUFFIX}"
        download = f"etcdpanel snapshot download {source.backup_id[:8]} {file}"
        yield ManualStep(
            "backup",
            say("Add the panel's backup to the comparison"),
            say("It has revision {revision}.", revision=str(source.backup_revision)),
            (Script("", f"mkdir -p {FOLDER} && {download}"),),
        )


def _compare(*, has_scripts: bool, may_return: bool = False) -> ManualStep:
    texts: list[Text] = [
        say(
            "Copy every {pattern} file into a folder {folder} on this machine. Skip "
            "this if no machine has data.",
            pattern=f"*{SUFFIX}",
            folder=FOLDER,
        )
    ]
    if has_scripts and may_return:
        texts.append(
            say(
                "If a machine returns after the restore, compare its file with the "
                "restored file only."
            )
        )
    if has_scripts:
        texts.append(
            say(
                "Read what each choice loses. Then export its FINGERPRINTS on every "
                "machine: the later scripts refuse without them."
            )
        )
    return ManualStep(
        "compare", say("Compare the data"), sentences(*texts), (Script("", _COMPARE),)
    )
