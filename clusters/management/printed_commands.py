"""Command lines in a command's output, written so that its user can run them."""

from clusters.core.printed_commands import with_program
from clusters.management.terminal.current import current_terminal
from clusters.queries.printed_commands import get_local_program


def make_runnable(text: str) -> str:
    """Name the local program, except to a remote client, which has its own."""
    if current_terminal().has_token:
        return text
    return with_program(text, get_local_program())
