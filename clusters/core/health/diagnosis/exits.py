"""Descriptions of how a member exited, based on its exit code."""

import signal

from clusters.core.observed import ObservedInstance
from clusters.core.text import Text, say

# Shells and engines add this to the number of a signal.
_SIGNAL_OFFSET = 128
# The exit code that an engine records when it did not observe the container's exit.
_UNOBSERVED_EXIT = 255


def describe_exit(instance: ObservedInstance) -> Text:
    """Describe the exit in one sentence, interpreting well-known codes."""
    code = instance.exit_code
    if code is None:
        return say("The exit code is unknown.")
    if instance.is_out_of_memory:
        return say("It was killed (SIGKILL) because it ran out of memory.")
    if code == _UNOBSERVED_EXIT:
        return say("It stopped together with its engine or machine.")
    return _SIGNALS.get(code - _SIGNAL_OFFSET) or _describe_code(code)


def _describe_code(code: int) -> Text:
    try:
        name = signal.Signals(code - _SIGNAL_OFFSET).name
    except ValueError:
        return say("It exited with code {code}.", code=code)
    return say("It was terminated by a signal ({name}).", name=name)


_SIGNALS = {
    int(signal.SIGKILL): say(
        "It was killed (SIGKILL), either manually or because it ran out of memory."
    ),
    int(signal.SIGTERM): say(
        "It was terminated (SIGTERM), either manually or by a shutdown of its machine."
    ),
    int(signal.SIGINT): say("It was interrupted (SIGINT) manually."),
}


def format_exit_time(instance: ObservedInstance) -> str:
    """Return the exit time in UTC, to the second, or "" if it is unknown."""
    return instance.ended_at[:19].replace("T", " ")
