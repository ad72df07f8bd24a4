"""The final report of a soak."""

import statistics
from collections import Counter
from collections.abc import Iterator

from tests.soak.records import NO_ANSWER, Findings, Record, Violation
from tests.soak.rules import count_kills, growth, submitted_operations

MIB = 2**20
COUNTED = {
    "lost": ("lost",),
    "duplicated": ("duplicated", "twins"),
    "stuck": ("stuck", "not recovered"),
    "errored": ("errored", "needs_operator", "failed"),
    "restarted without a kill": ("restarted",),
    "orphans": ("orphan",),
    "foreign touched": ("foreign touched",),
}


def report_lines(
    record: Record, found: Findings, faults: list[Violation], title: str
) -> Iterator[str]:
    yield title
    yield from _operations(record, found)
    yield from _injections(record)
    yield from _resources(found)
    kinds = Counter(fault.kind for fault in faults)
    counts = {n: sum(kinds[kind] for kind in each) for n, each in COUNTED.items()}
    yield ", ".join(f"{count} {name}" for name, count in counts.items())
    yield from (f"FAULT {fault.kind}: {fault.what}" for fault in faults)
    yield "no fault" if not faults else f"{len(faults)} faults"


def figures(record: Record, found: Findings) -> dict[str, float]:
    """Return the key figures, for comparing runs."""
    after = [s.recovered_after for s in record.injections if s.recovered_after]
    return {
        "operations": len(submitted_operations(record)),
        "kills": count_kills(record),
        "median_recovery": round(statistics.median(after), 1) if after else 0.0,
        "seconds_to_rest": round(found.seconds_to_rest, 1),
        "bytes_per_operation": round(growth(found)),
        "mib_before": round(found.memory[0].total / MIB, 1),
        "mib_after": round(found.memory[1].total / MIB, 1),
    }


def _operations(record: Record, found: Findings) -> Iterator[str]:
    minutes = record.seconds / 60 or 1
    count = len(submitted_operations(record))
    broken = sum(
        status == NO_ANSWER
        for change_request in record.submissions
        for status, _ in change_request.answers
    )
    refused = Counter(
        f"{change_request.kind} {code}"
        for change_request in record.submissions
        for status, code in change_request.answers
        if status >= 400
    )
    yield (
        f"{count} operations submitted in {minutes:.1f} minutes"
        f" ({count / minutes:.0f} a minute); {broken} connections broke;"
        f" refused: {_counts(refused) or 'none'}"
    )
    kinds = sorted({operation.kind for operation in found.operations})
    for kind in kinds:
        selected = [
            operation for operation in found.operations if operation.kind == kind
        ]
        states = Counter(operation.state for operation in selected)
        seconds = [operation.seconds for operation in selected]
        yield f"  {kind:8} {len(selected):5}  {spread(seconds)}  {_counts(states)}"


def _injections(record: Record) -> Iterator[str]:
    minutes = record.seconds / 60 or 1
    count = count_kills(record)
    yield f"{count} kills ({count / minutes:.0f} a minute), whole again after"
    for target in sorted({injection.target for injection in record.injections}):
        yield _row(record, target)
    yield _row(record, "")


def _row(record: Record, target: str) -> str:
    selected = [s for s in record.injections if s.target == target or not target]
    seconds = [s.recovered_after for s in selected if s.recovered_after is not None]
    return f"  {target or 'all':13} {len(selected):4}  {spread(seconds)}"


def spread(seconds: list[float]) -> str:
    if not seconds:
        return "median    – s, 95 %    – s, most    – s"
    ordered = sorted(seconds)
    high = ordered[min(int(len(ordered) * 0.95), len(ordered) - 1)]
    middle = statistics.median(ordered)
    return f"median {middle:4.1f} s, 95 % {high:4.1f} s, most {ordered[-1]:4.1f} s"


def _resources(found: Findings) -> Iterator[str]:
    yield f"at rest after {found.seconds_to_rest:.1f} s"
    before, now = found.memory
    parts = [
        f"{name} {before.parts.get(name, 0) / MIB:.0f}→{size / MIB:.0f}"
        for name, size in now.parts.items()
    ]
    yield (
        f"memory {before.total / MIB:.1f}→{now.total / MIB:.1f} MiB"
        f" ({', '.join(parts)})"
    )
    was, is_ = found.size
    yield (
        f"database {was.stored / MIB:.2f}→{is_.stored / MIB:.2f} MiB,"
        f" {growth(found):.0f} bytes for each operation,"
        f" {is_.waiting / MIB:.1f} MiB in its WAL file"
    )


def _counts(counter: Counter[str]) -> str:
    return ", ".join(f"{count} {name}" for name, count in sorted(counter.items()))
