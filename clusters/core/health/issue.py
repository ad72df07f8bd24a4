"""Health issues: conditions to report besides which members are serving."""

from dataclasses import dataclass
from enum import StrEnum

from clusters.core.health.facts import IssueFacts
from clusters.core.text import NOTHING, Text


class IssueCode(StrEnum):
    """Machine-readable issue codes, most severe first."""

    SPLIT = "cluster_split"
    DEFINITION_OUTDATED = "definition_outdated"
    CORRUPT = "corrupt"
    DIFFERS = "differs"
    DATA_REMOVED = "data_removed"
    DATA_RESET = "data_anew"
    NO_SPACE = "no_space"
    OTHER_ID = "other_id"
    FOREIGN_PROCESS = "stranger"
    PARTITION = "partition"
    QUOTA_EXCEEDED = "quota_exceeded"
    QUOTA_NEAR = "quota_near"
    FEWER_VOTERS = "fewer_voters"
    AUTH_ON = "auth_on"
    LEARNER = "unpromoted_learner"
    ENDPOINT_FAILING = "endpoint_failing"
    NOT_REACHABLE = "not_reachable"
    LOGGED_IN = "logged_in"


@dataclass(frozen=True, kw_only=True, slots=True)
class HealthIssue:
    """An issue with its description (`what`), advice (`do`) and commands.

    Only issues with `is_threat` make a cluster unhealthy. `brief` and `brief_act`
    replace its code's usual cause and next step in the cluster list.
    """

    code: IssueCode
    what: Text
    do: Text = NOTHING
    commands: tuple[str, ...] = ()
    is_threat: bool = True
    brief: Text = NOTHING
    brief_act: Text = NOTHING

    def as_json(self) -> IssueFacts:
        return {
            "code": self.code.value,
            "what": self.what.as_json(),
            "do": self.do.as_json(),
            "commands": list(self.commands),
        }
