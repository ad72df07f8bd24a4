"""Table of all sequence steps; a new operation needs a row and a function in steps/."""

import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass

from tests.sequences.machine_hosts import Machines
from tests.sequences.notation import Step
from tests.sequences.snapshots import Snapshot
from tests.sequences.steps import (
    authentication,
    backups,
    bind_address,
    change_log,
    damage,
    external,
    faults,
    keys,
    machines,
    members,
    migration,
    recoveries,
    restores,
    rollouts,
    space,
    stop_start,
    tls,
)
from tests.sequences.world import AWAY, MIXED, OFF, ON, ROTATING, World

Condition = Callable[[World], object]
Arguments = Callable[[World], Sequence[object]]

INTERRUPT_RATE = 0.2  # of the interruptible steps
WORKER = ("kill-worker",)
ROLLING = (*WORKER, "cancel", "pause")
POWER_LOSS = "power-loss"
RELOCATING = (*ROLLING, "reboot", POWER_LOSS)
RESTORING = (*WORKER, "cancel", "reboot", POWER_LOSS)


@dataclass(frozen=True)
class StepDefinition:
    """One kind of step. Whenever its `needs` are met, the panel must carry it out."""

    run: Callable[[World, str], None]
    kinds: str = ""  # operation kinds that it covers
    needs: tuple[Condition, ...] = ()
    arguments: Arguments = lambda world: [""]
    weight: int | Callable[[World], int] = 2
    interruptions: tuple[str, ...] = ()
    promises_writes: bool = False  # after success, even if it was full
    allows_outage: bool = False  # may run while a machine is off or cut off
    allows_stopped: bool = False  # may run while the whole cluster is stopped
    is_fault: bool = False  # may raise an alert, though it leaves no member down

    def choices(self, world: World) -> list[str]:
        """Return the arguments that are possible now; none if a condition is unmet."""
        if has_outage(world) and not self.allows_outage:
            return []
        if world.is_stopped and not self.allows_stopped:
            return []
        if not all(condition(world) for condition in self.needs):
            return []
        return [str(argument) for argument in self.arguments(world)]

    def weigh(self, world: World) -> int:
        return self.weight(world) if callable(self.weight) else self.weight


def all_up(world: World) -> bool:
    return not world.down


def is_stopped(world: World) -> bool:
    return world.is_stopped


def on_machines(world: World) -> bool:
    return isinstance(world.host, Machines)


def has_outage(world: World) -> bool:
    return AWAY in world.down.values()


def has_space(world: World) -> bool:
    return not world.is_full


def redundant(world: World) -> bool:
    return len(world.members) >= 3


def tls_is(*states: str) -> Condition:
    return lambda world: world.tls in states


def unless(condition: Condition) -> Condition:
    return lambda world: not condition(world)


def favored(condition: Condition, weight: int) -> Callable[[World], int]:
    """Weigh a step so that it often comes before another one removes its condition."""
    return lambda world: weight if condition(world) else 2


def positions(world: World) -> range:
    return range(1, len(world.members) + 1)


def snapshots(wanted: Callable[[World, Snapshot], bool]) -> Arguments:
    return lambda w: [n for n, one in w.snapshots.by_step.items() if wanted(w, one)]


def changes_with_snapshot(world: World) -> list[str]:
    possible = {
        "delete": True,
        "upgrade": members.adjacent_release(world, +1),
        "resize": redundant(world),
    }
    return [change for change in possible if possible[change]]


def weigh_write_source(world: World) -> int:
    if not migration.can_copy(world):
        return 4
    return 25 if world.migration.late else 250


HEALTHY = (all_up, has_space)
RECORDED = (*HEALTHY, World.is_recording)
BEFORE_CUT_OVER = (*HEALTHY, migration.is_connected, unless(migration.is_switched))
OWN = snapshots(lambda w, one: one.row["cluster"] == w.name)
DELETABLE = snapshots(lambda w, one: not one.is_pinned and one is not w.undo)
CLONEABLE = snapshots(lambda w, one: not one.was_full and not one.row["uploaded"])

STEP_DEFINITIONS = (
    StepDefinition(
        members.resize,
        "resize",
        HEALTHY,
        lambda w: sorted({1, 3, 5} - {len(w.members)}),
        4,
        ROLLING,
    ),
    StepDefinition(
        members.add, "add", (*HEALTHY, lambda w: len(w.members) < 5), weight=1
    ),
    StepDefinition(
        members.remove, "remove", (*HEALTHY, lambda w: len(w.members) > 3), positions
    ),
    StepDefinition(
        members.replace, "replace", (*HEALTHY, redundant), positions, 2, WORKER
    ),
    StepDefinition(
        members.align, "align", (*HEALTHY, redundant), weight=1, is_fault=True
    ),
    StepDefinition(members.lead, "lead", (all_up, redundant), positions),
    StepDefinition(members.stop, "stop", (*HEALTHY, redundant), positions),
    StepDefinition(
        members.restart, "restart", (all_up,), weight=1, interruptions=ROLLING
    ),
    StepDefinition(
        members.options, "configure", HEALTHY, lambda w: [100, 5000], 1, ROLLING
    ),
    StepDefinition(
        bind_address.bind,
        "bind",
        HEALTHY,
        lambda w: ["all", "one"] if on_machines(w) else ["one"],
        interruptions=ROLLING,
    ),
    StepDefinition(
        members.upgrade,
        "upgrade",
        (*HEALTHY, lambda w: members.adjacent_release(w, +1)),
        interruptions=ROLLING,
    ),
    StepDefinition(
        members.downgrade,
        "downgrade",
        (*HEALTHY, lambda w: members.adjacent_release(w, -1)),
        interruptions=WORKER,
    ),
    StepDefinition(faults.kill, "repair", (all_up,), positions, is_fault=True),
    StepDefinition(
        stop_start.stop_cluster,
        "stop_cluster",
        (lambda w: set(w.down.values()) <= {"stopped"},),
        weight=5,
        interruptions=(*WORKER, "reboot"),
    ),
    StepDefinition(
        stop_start.start_cluster,
        "start_cluster",
        (is_stopped,),
        weight=14,
        interruptions=(*WORKER, "reboot"),
        allows_stopped=True,
    ),
    StepDefinition(stop_start.kill_worker, "", (is_stopped,), allows_stopped=True),
    StepDefinition(
        stop_start.stay_stopped,
        "",
        (is_stopped,),
        lambda w: [24],
        4,
        allows_stopped=True,
    ),
    StepDefinition(
        faults.reboot,
        "repair",
        (all_up,),
        weight=lambda w: 6 if w.is_stopped else 1,
        is_fault=True,
        allows_stopped=True,
    ),
    StepDefinition(
        faults.power_loss,
        "repair",
        (all_up, lambda w: w.disk),
        weight=6,
        is_fault=True,
        allows_stopped=True,
    ),
    StepDefinition(faults.freeze, "", (*HEALTHY, redundant), positions),
    StepDefinition(faults.lose, "", (*HEALTHY, redundant), positions),
    StepDefinition(faults.heal, "start replace", (lambda w: w.down,), weight=12),
    StepDefinition(
        faults.follow_advice,
        weight=0,
        allows_outage=True,
        allows_stopped=True,
        is_fault=True,
    ),
    StepDefinition(
        machines.reboot_machine,
        "",
        (on_machines, all_up),
        positions,
        3,
        is_fault=True,
        allows_stopped=True,
    ),
    *(
        StepDefinition(outage, "", (on_machines, all_up), machines.minority_positions)
        for outage in (
            machines.power_off,
            machines.disconnect,
            machines.disconnect_panel,
            machines.partition,
        )
    ),
    StepDefinition(
        machines.reconnect, "", (has_outage,), weight=12, allows_outage=True
    ),
    StepDefinition(
        machines.move, "move", (on_machines, *HEALTHY), positions, 4, RELOCATING
    ),
    StepDefinition(
        machines.drain, "move", (on_machines, *HEALTHY), positions, 3, RELOCATING
    ),
    StepDefinition(space.fill, "", HEALTHY, weight=3),
    StepDefinition(space.delete_keys, "", (has_space,)),
    StepDefinition(space.analyze, "snapshot", weight=8),
    StepDefinition(space.compact, "compact", (all_up,)),
    StepDefinition(space.defragment, "defragment", (all_up,)),
    StepDefinition(
        space.free_space,
        "free_space",
        (all_up,),
        weight=lambda w: 30 if w.is_full else 4,
        promises_writes=True,
    ),
    StepDefinition(
        space.fix_space,
        "fix_space",
        (all_up,),
        lambda w: ["keep", "raise"] if w.quota == w.first_quota else ["keep"],
        weight=lambda w: 20 if w.is_full else 3,
        interruptions=ROLLING,
        promises_writes=True,
    ),
    StepDefinition(space.clear_alarms, "clear_alarms", (all_up,), promises_writes=True),
    StepDefinition(
        space.quota,
        "configure",
        (all_up,),
        lambda w: ["raise" if w.quota == w.first_quota else "reset"],
        promises_writes=True,
    ),
    StepDefinition(
        authentication.auth,
        "",
        HEALTHY,
        lambda w: ["off" if w.has_authentication else "on"],
        3,
    ),
    StepDefinition(
        authentication.password, needs=(lambda w: w.has_authentication,), weight=0
    ),
    StepDefinition(
        authentication.failing_snapshot,
        "delete upgrade resize",
        (*HEALTHY, tls_is(OFF), lambda w: w.has_authentication),
        changes_with_snapshot,
        3,
        is_fault=True,
    ),
    StepDefinition(
        backups.snapshot,
        "snapshot",
        weight=7,
        interruptions=(*WORKER, "cancel"),
        allows_outage=True,
        allows_stopped=True,
    ),
    StepDefinition(backups.prove, "prove", arguments=OWN),
    StepDefinition(backups.pin, arguments=DELETABLE, weight=1),
    StepDefinition(backups.delete_snapshot, arguments=DELETABLE),
    StepDefinition(backups.upload, arguments=OWN, weight=1),
    StepDefinition(backups.compare, "snapshot", arguments=OWN, weight=1),
    StepDefinition(
        backups.add_destination, needs=(lambda w: not w.has_destination,), weight=8
    ),
    StepDefinition(
        backups.drill,
        "prove",
        (has_space, lambda w: w.has_destination),
        interruptions=(*WORKER, "cancel"),
    ),
    StepDefinition(
        damage.damage, "restore", HEALTHY, damage.list_damage, 8, is_fault=True
    ),
    StepDefinition(backups.age, "snapshot prove", arguments=lambda w: [2, 24, 144]),
    StepDefinition(
        restores.restore,
        "restore",
        (),
        OWN,
        7,
        RESTORING,
        promises_writes=True,
        allows_stopped=True,
    ),
    StepDefinition(
        restores.restore_keeping_revision,
        "restore",
        arguments=OWN,
        weight=1,
        promises_writes=True,
    ),
    StepDefinition(
        restores.undo,
        "restore",
        (lambda w: w.undo and w.undo.is_protected,),
        weight=lambda w: 6 if w.is_cut_over_undone is None else 16,
        interruptions=RESTORING,
        promises_writes=True,
    ),
    StepDefinition(
        restores.restore_latest,
        "restore",
        (recoveries.has_readable_snapshot, unless(World.is_recording)),
        interruptions=WORKER,
        promises_writes=True,
    ),
    StepDefinition(restores.restore_by_name, "restore", weight=3, promises_writes=True),
    StepDefinition(
        restores.delete_and_restore_by_name,
        "delete create",
        arguments=restores.list_deletes_by_name,
        weight=3,
        interruptions=WORKER,
    ),
    StepDefinition(restores.clone, "create delete", arguments=CLONEABLE, weight=1),
    StepDefinition(
        restores.clone_current,
        "create delete",
        interruptions=(*WORKER, "cancel"),
        allows_stopped=True,
    ),
    StepDefinition(
        restores.delete,
        "delete create",
        (has_space,),
        interruptions=WORKER,
        allows_stopped=True,
    ),
    StepDefinition(
        recoveries.recover,
        "recover",
        (all_up, redundant),
        lambda w: ["running", "killed"],
        is_fault=True,
        interruptions=WORKER,
        promises_writes=True,
    ),
    StepDefinition(
        recoveries.recover_lagging,
        "recover",
        (*HEALTHY, redundant),
        weight=1,
        is_fault=True,
    ),
    StepDefinition(
        recoveries.recover_returning,
        "recover",
        (*HEALTHY, redundant),
        lambda w: ["early", "late"],
        is_fault=True,
        weight=1,
    ),
    StepDefinition(
        recoveries.recover_from_snapshot,
        "recover",
        (all_up, recoveries.has_readable_snapshot),
        is_fault=True,
        weight=favored(lambda w: migration.can_copy(w) and w.migration.late, 16),
        promises_writes=True,
    ),
    StepDefinition(
        recoveries.recover_from_origin,
        "recover",
        (all_up, restores.is_just_restored),
        is_fault=True,
        weight=favored(migration.can_copy, 10),
        promises_writes=True,
    ),
    StepDefinition(
        recoveries.recover_outdated,
        "recover",
        (*HEALTHY, redundant),
        lambda w: ["analysis", "snapshot"],
        is_fault=True,
    ),
    *(
        StepDefinition(
            stage, stage.__name__, (*HEALTHY, when), weight=weight, interruptions=WORKER
        )
        for stage, when, weight in (
            (
                tls.enable_tls,
                tls_is(OFF),
                0,
            ),  # by name only: random runs keep their mode
            (tls.finish_tls, tls_is(MIXED), 4),
            (tls.undo_tls, tls_is(MIXED), 1),
            (tls.rotate_ca, tls_is(ON), 3),
            (tls.finish_rotation, tls_is(ROTATING), 4),
            (tls.undo_rotation, tls_is(ROTATING), 1),
            (tls.replace_ca, tls_is(ON), 1),
        )
    ),
    StepDefinition(tls.revoke, "", (all_up, tls_is(ON, ROTATING)), weight=3),
    StepDefinition(tls.renew, "", (all_up, tls_is(ON, ROTATING))),
    StepDefinition(keys.edit_key, needs=HEALTHY, weight=1),
    StepDefinition(keys.delete_prefix, needs=HEALTHY, weight=1),
    StepDefinition(
        keys.restore_keys, "restore_keys", HEALTHY, weight=4, interruptions=WORKER
    ),
    StepDefinition(
        keys.undo_delete, "restore_keys", HEALTHY, weight=2, interruptions=WORKER
    ),
    StepDefinition(
        keys.rename_keys, "import_keys", HEALTHY, weight=1, interruptions=WORKER
    ),
    StepDefinition(
        keys.roll_forward, "rewind", HEALTHY, weight=1, interruptions=WORKER
    ),
    StepDefinition(keys.rewind, "rewind", HEALTHY, weight=1, interruptions=WORKER),
    StepDefinition(
        change_log.record, needs=(*HEALTHY, unless(World.is_recording)), weight=6
    ),
    StepDefinition(change_log.stop_recording, "snapshot", RECORDED, weight=4),
    StepDefinition(
        change_log.step_clock, "", RECORDED, lambda w: [-300, 7200], 0, is_fault=True
    ),
    StepDefinition(
        change_log.restore_revision, "restore", RECORDED, weight=6, interruptions=WORKER
    ),
    StepDefinition(
        change_log.recover_stale,
        "recover",
        (*RECORDED, redundant),
        weight=4,
        interruptions=WORKER,
        is_fault=True,
    ),
    StepDefinition(
        keys.import_keys, "import_keys", HEALTHY, weight=1, interruptions=WORKER
    ),
    StepDefinition(rollouts.apply, "configure", HEALTHY, weight=0),
    StepDefinition(
        rollouts.rollout,
        "upgrade",
        (*HEALTHY, lambda w: members.adjacent_release(w, +1)),
        weight=0,
    ),
    StepDefinition(
        migration.connect_source,
        "connect rehearse",
        (*HEALTHY, unless(migration.is_connected), lambda w: w.host.can_raise_revision),
        lambda w: ["again"] if migration.is_switched(w) else ["plain", "auth"],
        lambda w: 4 if migration.is_switched(w) else 40,
    ),
    StepDefinition(migration.rehearse, "rehearse", BEFORE_CUT_OVER),
    StepDefinition(
        migration.cut_over,
        "restore",
        BEFORE_CUT_OVER,
        lambda w: [*[""] * 7, "busy"],
        lambda w: 4 if migration.has_unaccepted_reset(w) else 70,
        RESTORING,
    ),
    StepDefinition(
        migration.write_source,
        "",
        (*HEALTHY, migration.is_connected),
        lambda w: ["", "", *(["conflict"] if migration.can_copy(w) else [])],
        weigh_write_source,
    ),
    StepDefinition(
        migration.copy_late_writes,
        "",
        (*HEALTHY, migration.is_switched),
        weight=lambda w: 200 if migration.has_writes_to_copy(w) else 4,
    ),
    StepDefinition(
        migration.reset_source,
        "",
        (*HEALTHY, migration.is_connected, unless(migration.has_unaccepted_reset)),
        weight=16,
        is_fault=True,
    ),
    StepDefinition(
        migration.accept_reset, "", (migration.has_unaccepted_reset,), weight=40
    ),
    StepDefinition(
        migration.disconnect_source, "disconnect", (migration.is_connected,), weight=3
    ),
    StepDefinition(
        migration.end_migration,
        needs=(lambda w: w.migration,),
        weight=favored(
            lambda w: migration.is_switched(w) and not migration.can_copy(w), 30
        ),
    ),
    StepDefinition(external.connect, "connect disconnect", (all_up,), weight=0),
)
TABLE = {row.run.__name__.replace("_", "-"): row for row in STEP_DEFINITIONS}


def choose(world: World, rng: random.Random) -> Step:
    """Return a random step among those that are possible now."""
    choices = {name: row.choices(world) for name, row in TABLE.items()}
    names = [name for name in choices if choices[name]]
    (name,) = rng.choices(names, [TABLE[name].weigh(world) for name in names])
    argument = rng.choice(choices[name])
    interruptions = [
        one for one in TABLE[name].interruptions if one != POWER_LOSS or world.disk
    ]
    if interruptions and all_up(world) and rng.random() < INTERRUPT_RATE:
        return Step(name, argument, rng.choice(interruptions), rng.randrange(90))
    return Step(name, argument)


def parse(sequence: str) -> list[Step]:
    steps = [Step.parse(word) for word in sequence.split()]
    for step in steps:
        if step.name not in TABLE:
            raise ValueError(f"unknown step {step.name!r}; known: {', '.join(TABLE)}")
        if step.interruption not in ("", *TABLE[step.name].interruptions):
            raise ValueError(f"{step.name} takes no interruption {step.interruption!r}")
    return steps
