"""Says what must not be, from what was recorded and what was found; pure.

`make soak` fails when there is one fault. Each rule is a function of its own.
"""

from collections import Counter
from collections.abc import Iterator

from tests.soak.neighbours import NAMES
from tests.soak.records import (
    Fault,
    Findings,
    OperationSeen,
    Record,
    Strike,
)

ACTIVE = {"queued", "running"}
OVER = "operation_"
REST_WITHIN = 60.0
# Floors, for two cores on which another lane of tests runs as well.
OPERATIONS_A_MINUTE = 100 / 3
KILLS_A_MINUTE = 10
# Two looks of the panel at its clusters, or one that a frozen worker kept back.
STALE = 15.0
# What was used once stays: caches of libraries, and what allocators keep back. That was
# 8 to 15 % more after three minutes; a leak grows with the minutes.
MEMORY_FACTOR, MEMORY_SLACK = 1.25, 24 * 2**20
# Of one operation: its row, some six steps and fifteen lines, with their indexes. That
# is 10 kB on SQLite, and 16 kB on PostgreSQL, where old rows stay until they are
# vacuumed.
BYTES_PER_OPERATION = 40_000
# SQLite begins its WAL file anew after 4 MB, once no reader is in the way.
WAL_BYTES = 32 * 2**20


def judge(record: Record, found: Findings) -> list[Fault]:
    rules = (
        *(promises_kept, asked_once, ended, ends_as_asked, logs, deletes_done),
        *(recoveries, lives_went_on, healthy_is_true, things, bounds, rates),
    )
    faults = [Fault(kind, what) for kind, what in record.live_violations]
    for rule in rules:
        faults.extend(rule(record, found))
    return faults


def promises_kept(record: Record, found: Findings) -> Iterator[Fault]:
    """Each operation that was promised by a 202 is there."""
    there = {operation.id for operation in found.operations}
    for wish in record.submissions:
        for operation in {*wish.operations} - there:
            yield Fault("lost", f"{wish.kind} of {wish.cluster}: {operation}")


def asked_once(record: Record, found: Findings) -> Iterator[Fault]:
    """One key is one operation, and nobody's operation was written by the panel."""
    for wish in record.submissions:
        if len({*wish.operations}) > 1:
            yield Fault("duplicated", f"{wish.cluster}: {wish.operations}")
    keys = Counter(o.key for o in found.operations if o.key)
    for key, count in keys.items():
        if count > 1:
            yield Fault("duplicated", f"{count} operations of the key {key}")
    known = {wish.key for wish in record.submissions}
    promised = {pk for wish in record.submissions for pk in wish.operations}
    for operation in found.operations:
        asked = operation.key in known or operation.id in promised
        if operation.via != "panel" and not asked:
            yield Fault("duplicated", f"nobody asked for {operation}")


def ended(record: Record, found: Findings) -> Iterator[Fault]:
    for operation in found.operations:
        if operation.state in ACTIVE:
            yield Fault("stuck", f"{operation}")
        if operation.state in ("errored", "needs_operator"):
            yield Fault(operation.state, f"{operation}")
    if found.seconds_to_rest > REST_WITHIN:
        yield Fault("stuck", f"not at rest after {found.seconds_to_rest:.0f} s")


def ends_as_asked(record: Record, found: Findings) -> Iterator[Fault]:
    """Kills fail nothing: only who was asked to stops, or meets a taken name."""
    unwanted = {
        wish.cluster
        for wish in record.submissions
        if wish.kind in ("delete", "cancel") and wish.answers
    }
    for operation in found.operations:
        if operation.cluster in NAMES:
            refused = operation.code == "name_conflict"
            fine = operation.kind == "create" and refused
        elif operation.state == "cancelled":
            fine = operation.cluster in unwanted
        else:
            fine = operation.state in {"succeeded", *ACTIVE}
        fine = fine or operation.state in ("errored", "needs_operator")
        if not fine:
            yield Fault("failed", f"{operation}")


def deletes_done(record: Record, found: Findings) -> Iterator[Fault]:
    """What a delete was promised for ends without the cluster, not with it."""
    states = {operation.id: operation for operation in found.operations}
    for wish in record.submissions:
        for pk in {*wish.operations} if wish.kind == "delete" else ():
            done = states.get(pk)
            if done and done.kind == "create" and done.state == "succeeded":
                yield Fault("lost", f"the delete of {wish.cluster} ended as {done}")


def logs(record: Record, found: Findings) -> Iterator[Fault]:
    """Numbers count up from one; the end is said once, last, and as it was."""
    for operation in found.operations:
        told = found.events.get(operation.id, [])
        if wrong := wrong_log(operation, told):
            yield Fault("events", f"{operation.id} ({operation.kind}): {wrong}")
    for said in found.broken_invariants:
        yield Fault("invariant", said)


def wrong_log(operation: OperationSeen, told: list[tuple[int, str]]) -> str:
    numbers = [number for number, _ in told]
    if numbers != list(range(1, operation.last_event + 1)):
        return f"numbers {numbers}, the last is {operation.last_event}"
    ends = [code for _, code in told if code.startswith(OVER)]
    is_over = operation.state not in ACTIVE
    if ends != ([f"{OVER}{operation.state}"] if is_over else []):
        return f"it ended as {ends}, its state is {operation.state}"
    if ends and told[-1][1] != ends[0]:
        return f"{told[-1][1]} came after its end"
    return ""


def recoveries(record: Record, found: Findings) -> Iterator[Fault]:
    for strike in record.injections:
        if strike.recovered_after is None and not strike.excused:
            yield Fault("not recovered", f"{strike}")


def lives_went_on(record: Record, found: Findings) -> Iterator[Fault]:
    """A member's process ends when it was killed, or when its cluster was to go."""
    killed = {pid for strike in record.injections for pid in strike.pids}
    unwanted = {
        wish.cluster: wish.at
        for wish in reversed(record.submissions)
        if wish.kind in ("delete", "cancel")
    }
    running = {(life.pid, life.started) for life in found.running}
    for life in record.lives:
        if (life.pid, life.started) in running or life.pid in killed:
            continue
        # It may have ended at any moment until it was next looked for.
        if unwanted.get(life.cluster, float("inf")) > life.last + STALE:
            yield Fault("restarted", f"{life} ended though nobody asked for it")


def healthy_is_true(record: Record, found: Findings) -> Iterator[Fault]:
    """While a member is known to be dead, the panel does not say that all serve."""
    for strike in record.injections:
        lies = [
            glance
            for glance in record.health_reports
            if glance.cluster == strike.cluster
            and glance.state == "healthy"
            and strike.at + STALE < glance.seen_at < back_at(record, strike)
        ]
        if lies:
            yield Fault("not healthy", f"{len(lies)} times, {lies[0]}, after {strike}")


def back_at(record: Record, strike: Strike) -> float:
    """When the member that was killed was started again, as far as anybody saw it."""
    starts = [
        life.started
        for life in record.lives
        if life.folder == strike.folder and life.started > strike.at
    ]
    return min(starts, default=strike.at)


def things(record: Record, found: Findings) -> Iterator[Fault]:
    for what in found.unhealthy:
        yield Fault("unhealthy", what)
    for what in found.left_over:
        yield Fault("orphan", what)
    for what in found.foreign_touched:
        yield Fault("foreign touched", what)


def bounds(record: Record, found: Findings) -> Iterator[Fault]:
    before, now = found.memory
    if now.total > before.total * MEMORY_FACTOR + MEMORY_SLACK:
        yield Fault("memory", f"{before.total} bytes before, {now.total} after")
    grown = growth(found)
    if grown > BYTES_PER_OPERATION:
        yield Fault("growth", f"{grown:.0f} bytes for each operation")
    if found.size[1].waiting > WAL_BYTES:
        yield Fault("growth", f"{found.size[1].waiting} bytes of WAL")


def growth(found: Findings) -> float:
    """Bytes of the database for each operation of the soak."""
    before, now = found.size
    count = max(now.operations - before.operations, 1)
    return (now.stored - before.stored) / count


def rates(record: Record, found: Findings) -> Iterator[Fault]:
    """Too little happened for anything to be shown."""
    minutes = record.seconds / 60
    asked, killed = len(submitted(record)), kills(record)
    if asked < OPERATIONS_A_MINUTE * minutes:
        yield Fault("rate", f"{asked} operations in {minutes:.1f} minutes")
    if killed < KILLS_A_MINUTE * minutes:
        yield Fault("rate", f"{killed} kills in {minutes:.1f} minutes")


def submitted(record: Record) -> set[str]:
    return {pk for wish in record.submissions for pk in wish.operations}


def kills(record: Record) -> int:
    return sum(strike.target != "frozen child" for strike in record.injections)
