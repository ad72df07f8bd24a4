"""Registry of failure scenarios, their etcd versions and expected causes."""

from collections.abc import Callable
from dataclasses import dataclass

from tests.core.failure_scenarios.harness import CapturedLog, Harness
from tests.core.failure_scenarios.stores import Stores

LINES = ("3.4", "3.5", "3.6", "3.7")
UP_TO_3_6 = ("3.4", "3.5", "3.6")
UP_TO_3_5 = ("3.4", "3.5")
FROM_3_6 = ("3.6", "3.7")


@dataclass(frozen=True)
class Scenario:
    """A way to provoke a log message, and the cause it must be diagnosed as."""

    name: str
    code: str
    lines: tuple[str, ...]
    play: Callable[[Harness, Stores], CapturedLog]


SCENARIOS: dict[str, Scenario] = {}


def scene(code: str, lines: tuple[str, ...] = LINES):
    """Register the decorated function as a scenario."""

    def enter(play):
        assert play.__name__ not in SCENARIOS, play.__name__
        SCENARIOS[play.__name__] = Scenario(play.__name__, code, lines, play)
        return play

    return enter
