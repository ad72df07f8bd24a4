"""The procedures by hand: with a quorum, and without one."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from clusters.core.backups.revisions import FIRST_WITH_BUMP
from clusters.core.etcd.releases import Version
from clusters.core.etcd.topology import quorum
from clusters.core.repair import manual_steps, own_procedures
from clusters.core.repair import procedure_steps as steps
from clusters.core.repair.manual_steps import ManualStep, Script
from clusters.core.repair.repair_machines import Machines
from clusters.core.repair.repair_source import RepairSource
from clusters.core.repair.restore_targets import TALOS, RestoreTarget
from clusters.core.text import Text, join_sentences, say


class Procedure(NamedTuple):
    """Notes, steps, and the `etcdpanel repair` that does the same, if it can."""

    notes: tuple[Text, ...]
    steps: tuple[ManualStep, ...] = ()
    command: str = ""


def replace_member(
    source: RepairSource, target: RestoreTarget, wanted: str, *, is_listed: bool = True
) -> Procedure:
    """Return the procedure with a quorum; raise SpecError for an unknown member.

    A member that no longer `is_listed` may also be given by its endpoint.
    """
    machines = Machines(source, target)
    if not is_listed:
        machines.add_endpoint(wanted)
    name = machines.find(wanted, machines.members)
    notes = list(manual_steps.REPAIR_NOTES)
    others = [one for one in machines.ranked() if one != name]
    if source.has_different_data and others:
        text = say(
            "The new member copies the leader's data. First make a member with the "
            "right data the leader, with “etcdctl move-leader ID”: {ids}.",
            ids=", ".join(f"{machines.voters[one].id} ({one})" for one in others),
        )
        notes.append(text)
    if not is_listed:
        notes.append(manual_steps.KEEP_OFF_NOTE)
    found = _list_member_steps(machines, name, others, is_listed=is_listed)
    return Procedure(tuple(notes), tuple(found), _format_command(machines, name))


def _format_command(machines: Machines, wanted: str) -> str:
    """Return one command for the whole cluster. A cut-off member is not rebuilt."""
    source = machines.source
    rebuilt = [
        name
        for name, one in machines.voters.items()
        if one.id in source.answering
        and (one.id in source.damaged or (name == wanted and one.id not in source.down))
    ]
    names = (
        name
        for name, one in machines.members.items()
        if name == wanted or one.id in source.down or not source.is_plain_outage
    )
    return machines.format_repair_command(names, *(f"--member={n}" for n in rebuilt))


def _list_member_steps(
    machines: Machines, name: str, others: Sequence[str], *, is_listed: bool
) -> Iterator[ManualStep]:
    source, member = machines.source, machines.members[name]
    answers = member.id in source.answering
    if member.is_learner and member.name and machines.has_scripts:
        promote = steps.promote_step(machines, name, others, steps.PROMOTE_LISTED)
        # A learner checks no password, so it can run without being seen.
        unseen = say("If this succeeds, skip the other steps.")
        endpoints = machines.list_current_endpoints(name)
        connection = list(steps.connection_steps(machines, endpoints))
        if connection:
            unseen = say("If this succeeds, run only the next step, and then stop.")
        text = promote.description if answers else unseen
        yield from steps.login_steps(machines)
        yield replace(promote, description=text)
        yield from (replace(one, name="connection-listed") for one in connection)
        if answers:
            return
    if not others or (answers and len(others) == 1):
        text = say(
            "The other voters have no quorum without it. This prints the steps that "
            "stop all members, and restore the data that you choose."
        )
        yield replace(_keep_step(machines, [*others, name][0], text), name="restore")
        return
    is_wrong = member.id in {*source.damaged, *source.given_up}
    is_suspected = is_wrong or (source.has_different_data and answers)
    may_restart = is_listed and bool(member.name) and not is_suspected
    yield from _compare_member(machines, name, others)
    if machines.has_scripts:
        yield from [_restart_step(machines, name)] if may_restart else ()
        yield from _replace_member(machines, name, others, is_listed=is_listed)
        yield from _clear_alarms(machines, name, others)
        yield steps.check_step(machines, [name])
    else:
        own = own_procedures.member_steps
        yield from own(machines.installer, name, may_restart=may_restart)


def _compare_member(
    machines: Machines, name: str, others: Sequence[str]
) -> Iterator[ManualStep]:
    text = say(
        "Go on only if the other members that serve are a majority without {name}.",
        name=name,
    )
    yield steps.ask_step(machines, text)
    if machines.installer.reset_program == TALOS:
        yield own_procedures.TALOS_SAVE
    else:
        yield from steps.look_steps(machines, [name])
        if machines.has_scripts:
            text = say("Stop no other member. Skip this if the machine is gone.")
            yield steps.stop_step(machines, [name], text)
        files = {others[0]: "cluster"}
        if machines.source.has_different_data:
            files = {one: machines.name_file(one) for one in others}
        saves = (steps.format_snapshot(machines, *pair) for pair in files.items())
        yield steps.save_step(machines, [name], *saves)
    yield steps.compare_step(
        say(
            "The later steps keep the cluster's data, so go on only if you accept what "
            "that loses. If {name} has no data, skip this.",
            name=name,
        )
    )
    text = say(
        "Only if the cluster has lost your keys, and you keep the data of {name}: "
        "follow the steps that this prints, instead of those below.",
        name=name,
    )
    yield _keep_step(machines, name, text)


def _keep_step(machines: Machines, name: str, text: Text) -> ManualStep:
    title = say("Keep the data of {name} instead", name=name)
    script = Script("", machines.format_steps_command(keep=name))
    return ManualStep("keep", title, text, (script,))


def _restart_step(machines: Machines, name: str) -> ManualStep:
    text = say(
        "Start it only if its copy has keys and the cluster's ID, and keeping the "
        "cluster's data loses no key, or only keys that you know to be deleted. If it "
        "then serves, it needs no replacement. Otherwise stop it again as above."
    )
    title = say("Restart it if it has its data")
    return ManualStep("restart", title, text, steps.start_scripts(machines, [name]))


def _replace_member(
    machines: Machines, name: str, others: Sequence[str], *, is_listed: bool
) -> Iterator[ManualStep]:
    section, urls = say("Replace the member"), machines.list_urls(others)
    # An interrupted repair leaves a member that never started, and blocks the next.
    unstarted = [one.id for one in machines.source.members if not one.name]
    if ids := [machines.members[name].id] if is_listed else unstarted:
        lines = (machines.format_etcdctl(urls, "member remove", key) for key in ids)
        yield ManualStep(
            "remove",
            say("Remove {name} from the cluster", name=name),
            say("If several members are lost, remove them all before you add one."),
            (Script("", "\n".join(lines)),),
            section,
        )
    for step in steps.join_steps(machines, [name], others, machines.old_folder):
        yield replace(step, section=section)


def _clear_alarms(
    machines: Machines, name: str, others: Sequence[str]
) -> Iterator[ManualStep]:
    if machines.source.is_full:
        command = machines.format_etcdctl(
            machines.list_urls([name]),
            "defrag --command-timeout=10m",
            moves=machines.find_moves([name]),
        )
        yield ManualStep(
            "defragment",
            say("Defragment {name}", name=name),
            say(
                "It has missed the defragmentation of the others, so the next write "
                "would raise NOSPACE again. First free the space on them."
            ),
            (Script("", command),),
        )
    if machines.source.is_full or machines.source.damaged:
        text = say("The alarm outlasts its member. First replace every damaged member.")
        yield _disarm_step(machines, others, text)


def _disarm_step(machines: Machines, names: Sequence[str], text: Text) -> ManualStep:
    command = machines.format_etcdctl(machines.list_urls(names), "alarm disarm")
    return ManualStep("disarm", say("Disarm the alarms"), text, (Script("", command),))


def compare_members(source: RepairSource, target: RestoreTarget) -> Procedure:
    """Return the steps that choose between the procedures when the data differ."""
    machines = Machines(source, target)
    for url in source.endpoints:  # another cluster's members may not be listed
        machines.add_endpoint(url)
    names = list(machines.members)
    saves = (steps.format_snapshot(machines, n, machines.name_file(n)) for n in names)
    first = say("Archive only the members that do not serve.")
    saving = [
        *steps.look_steps(machines, names),
        steps.save_step(machines, names, *saves, first=first),
    ]
    decide = ManualStep(
        "decide",
        say("Get the steps for your choice"),
        say(
            "If the members whose data you keep have a quorum without the others, stop "
            "and disable etcd only on the others, and run this: it prints the steps "
            "that replace them. Otherwise add --keep with the member whose data you "
            "keep: those steps stop all members, and restore it."
        ),
        (Script("", machines.format_steps_command()),),
    )
    found = (
        manual_steps.STOP_CLIENTS,
        *([own_procedures.TALOS_SAVE] if target.installer == TALOS else saving),
        steps.compare_step(say("etcd cannot merge two histories.")),
        decide,
    )
    command = machines.format_repair_command(names)
    return Procedure(manual_steps.REPAIR_NOTES, found, command)


def restore_quorum(
    source: RepairSource,
    target: RestoreTarget,
    chosen: Sequence[str] = (),
    keep: str = "",
) -> Procedure:
    """Return the procedure without a quorum; raise SpecError for an unknown member.

    It restores onto the first `chosen` member, or else the most advanced one. With a
    member to `keep`, it also stops a quorum that serves.
    """
    machines = Machines(source, target)
    machines.add_former_voter(keep)
    keep = keep and machines.find(keep, machines.voters, "keep")
    onto = (machines.choose(chosen) or [keep or machines.ranked()[0]])[0]
    notes = [*manual_steps.REPAIR_NOTES, manual_steps.KEEP_OFF_NOTE]
    if not machines.are_known:
        text = say(
            "The members could not be listed, so each endpoint stands for a machine. "
            "If a member's own endpoint is missing, add it and get these steps again."
        )
        notes.append(text)
    elif len(machines.voters) < len(source.members):
        notes.append(manual_steps.LEARNERS_NOTE)
    others = [name for name in machines.voters if name != onto]
    found = list(_compare_all(machines, keep))
    if machines.has_scripts:
        found += [] if keep else [_start_majority_step(machines)]
        section = say("Restore the data")
        found += (replace(s, section=section) for s in _restore(machines, onto, others))
        found.append(steps.check_step(machines, others))
    else:
        installer = machines.installer
        found += own_procedures.quorum_steps(installer, onto, ", ".join(others))
    flags = [f"--keep={keep}"] if machines.are_known and keep else []
    command = machines.format_repair_command(machines.members, *flags)
    return Procedure(tuple(notes), tuple(found), command)


def _compare_all(machines: Machines, keep: str) -> Iterator[ManualStep]:
    source, names = machines.source, list(machines.members)
    text = say(
        "If a quorum serves, end here, and get the steps again. Correct any error of "
        "a certificate or a password first, since it hides the answer. Machines that "
        "you cannot reach may be such a quorum, and accept writes: go on only once "
        "they are off, and keep them off."
    )
    yield manual_steps.STOP_CLIENTS if keep else steps.ask_step(machines, text)
    if machines.installer.reset_program == TALOS:
        yield own_procedures.TALOS_SAVE
    else:
        yield from steps.look_steps(machines, names)
        if machines.has_scripts:
            yield steps.stop_step(machines, names, _describe_stop(machines))
        yield steps.save_step(machines, names)
    if key := source.backup_id[:8]:
        download = f"etcdpanel snapshot download {key} {steps.COPIES}/backup-{key}.db"
        yield ManualStep(
            "backup",
            say("Add the panel's backup to the comparison"),
            say("It has revision {revision}.", revision=str(source.backup_revision)),
            (Script("", download),),
        )
    yield steps.compare_step(
        say(
            "Choose the data to keep; you can add snapshots of your own to the folder. "
            "Writes that only the lost members had are lost, even if they were "
            "acknowledged."
        )
    )


def _describe_stop(machines: Machines) -> Text:
    text = say(
        "Stop etcd on every machine that is left, and on a lost one as soon as it "
        "returns. Before you add that one, save it too, and compare it with the file "
        "that you kept."
    )
    if machines.installer.is_kubernetes:
        return join_sentences(
            text, manual_steps.KUBERNETES_NOTES[0], machines.installer.note
        )
    if machines.source.application:
        return join_sentences(text, manual_steps.KUBERNETES_NOTES[0])
    return join_sentences(text, manual_steps.PATRONI_NOTE)


def _start_majority_step(machines: Machines) -> ManualStep:
    names = list(machines.voters)
    return ManualStep(
        "start",
        say("If a majority has its data, restore nothing"),
        say(
            "If at least {count} members have exactly the data that you keep, one "
            "cluster ID, and no note of damage, start only those. Then go to the last "
            "step, which shows how to bring back any other member. Otherwise keep all "
            "members off, and go on.",
            count=quorum(len(names)),
        ),
        steps.start_scripts(machines, names),
    )


def _restore(
    machines: Machines, onto: str, others: Sequence[str]
) -> Iterator[ManualStep]:
    source = machines.source
    is_kubernetes = machines.installer.is_kubernetes or bool(source.application)
    yield _restore_step(machines, onto, is_kubernetes=is_kubernetes)
    clients = manual_steps.describe_clients(is_kubernetes=is_kubernetes)
    yield ManualStep(
        "start-restored",
        say("Start only {names}", names=onto),
        join_sentences(say("Its settings must not have force-new-cluster."), clients),
        steps.start_scripts(machines, [onto]),
    )
    text = say(
        "Repeat this until the member answers. Alarms come with the data, and block "
        "writes. If CORRUPT named the member whose data you restored, restore other "
        "data instead. NOSPACE returns if the database is still full."
    )
    yield _disarm_step(machines, [onto], text)
    if source.cluster:
        yield manual_steps.accept_step(source.cluster)
    yield from steps.join_steps(machines, others, [onto], machines.old_folder)


def _restore_step(machines: Machines, onto: str, *, is_kubernetes: bool) -> ManualStep:
    source = machines.source
    bump = manual_steps.rounded_bump(0, source.highest_revision)
    # The member publishes its real name when it starts.
    cluster = machines.format_peers(onto, prefix="restored=")
    texts = [
        machines.describe_unknown(onto),
        say(
            "Copy the file that you keep, as the comparison names it, to keep.db on "
            "{name}. This needs etcdutl {version} or later there. If the comparison "
            "shows a revision above {bump}, raise --bump-revision to it, so that "
            "clients notice the restore. On a machine without data, first create "
            "$DATA/member, with both folders owned by etcd's user. If that machine is "
            "gone, choose another (--member).",
            name=onto,
            version=str(FIRST_WITH_BUMP),
            bump=str(bump),
        ),
    ]
    version = Version.parse(source.version) or FIRST_WITH_BUMP
    if version < manual_steps.FIRST_WITHOUT_V2 and not is_kubernetes:
        texts.append(manual_steps.V2_NOTE)
    lines = (
        'new=$(mktemp -d "${DATA:?}/restored.XXXXXX") &&',
        'etcdutl snapshot restore keep.db --data-dir="$new" --name=restored \\',
        f"  --initial-cluster={cluster} \\",
        f"  --initial-advertise-peer-urls={machines.format_peers(onto)} \\",
        '  --initial-cluster-token="repair-$(date +%s)" \\',
        f"  --bump-revision={bump} --mark-compacted &&",
        'chown -R --reference="$DATA/member" "$new" &&',
        f"{steps.format_set_aside(machines.old_folder)} &&",
        'mv -T "$new/member" "$DATA/member" && rmdir "$new"',
    )
    title = say("Restore the data that you keep")
    script = Script(onto, "\n".join(lines))
    return ManualStep("restore", title, join_sentences(*texts), (script,))
