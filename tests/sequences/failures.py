"""Exceptions that fail a sequence."""

from collections.abc import Collection


class SequenceError(AssertionError):
    """The panel did not do what a step expects."""


class GuaranteeError(SequenceError):
    """A guarantee of docs/reference/reliability.md was violated."""

    def __init__(self, guarantee: int, what: str) -> None:
        super().__init__(f"guarantee {guarantee}: {what}")


def summarize_keys(keys: Collection[str]) -> str:
    """Format the number and range of keys for a message."""
    return f"{len(keys)} ({min(keys)} to {max(keys)})"
