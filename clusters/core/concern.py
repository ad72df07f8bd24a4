"""One thing that a person must know of a cluster beside who serves."""

from dataclasses import dataclass
from enum import StrEnum
from typing import Any

from clusters.core.text import NOTHING, Text


class IssueCode(StrEnum):
    """A concern in one word, for programs; the first ones are the worst."""

    DEFINITION_OUTDATED = "definition_outdated"
    CORRUPT = "corrupt"
    DIFFERS = "differs"
    DATA_REMOVED = "data_removed"
    DATA_RESET = "data_anew"
    NO_SPACE = "no_space"
    OTHER_ID = "other_id"
    FOREIGN_PROCESS = "stranger"
    QUOTA_EXCEEDED = "quota_exceeded"
    QUOTA_NEAR = "quota_near"
    AUTH_ON = "auth_on"
    LOGGED_IN = "logged_in"


@dataclass(frozen=True, kw_only=True, slots=True)
class HealthIssue:
    """What, what to do, and the lines that do it. Not each makes a cluster ill."""

    code: IssueCode
    what: Text
    do: Text = NOTHING
    commands: tuple[str, ...] = ()
    is_threat: bool = True

    def as_json(self) -> dict[str, Any]:
        return {
            "code": self.code.value,
            "what": self.what.as_json(),
            "do": self.do.as_json(),
            "commands": list(self.commands),
        }
