"""The outages of the panel's own components, as pages and alerts describe them."""

from dataclasses import dataclass
from enum import StrEnum

from clusters.core.alerts.conditions import Condition
from clusters.core.alerts.rules import RuleName
from clusters.core.jobs import JOBS
from clusters.core.text import Text, join_sentences, say

# A shorter failure is a restart, and is not reported.
CONFIRM_SECONDS = 30
CHECK_SECONDS = JOBS["database-alert"].seconds


class Component(StrEnum):
    """What the panel needs besides its web processes."""

    BROKER = "broker"
    DATABASE = "database"
    WORKERS = "workers"


_RULES = {
    Component.BROKER: RuleName.BROKER_DOWN,
    Component.DATABASE: RuleName.DATABASE_DOWN,
    Component.WORKERS: RuleName.WORKERS_DOWN,
}
_EFFECTS = {
    Component.BROKER: say(
        "Keys and members' logs cannot be read, and operations are slower. Clusters "
        "keep serving; health checks, alerts and snapshots continue."
    ),
    Component.DATABASE: say(
        "Clusters keep serving, but get no health checks, alerts, repairs or "
        "snapshots. Operations continue when the database is back."
    ),
    Component.WORKERS: say(
        "Clusters keep serving, but get no health checks, alerts, repairs or "
        "snapshots. Pages show old results, and operations wait for a worker."
    ),
}
NO_BROKER = say("The panel's workers cannot reach its broker.")
CHECK_BROKER = say(
    "Check the Redis server that ETCDPANEL_REDIS_URL names. If that is not set, read "
    "log/broker.log in the panel's home. The panel reconnects by itself."
)
NO_WORKER = say("No worker of the panel is active.")
START_WORKER = say(
    "Start the workers' services, or “etcdpanel worker” with this panel's user and "
    "settings. If a worker is running, read its log."
)
START_BESIDE_SERVER = say(
    "Start one in another terminal, in the same folder and with the same ETCDPANEL_ "
    "variables as runserver:"
)
START_SERVICE = say("Start its service. If that is running, read its log.")
REDIS_SILENT = say("The Redis server in ETCDPANEL_REDIS_URL does not respond.")
START_REDIS_OR_UNSET = say(
    "Start that server, for example with redis-server. Or unset the variable, and "
    "restart runserver and the worker, which then runs its own broker:"
)
CHECK_DATABASE = say(
    "Check the server or file in ETCDPANEL_DATABASE_URL. The panel reconnects by "
    "itself."
)


@dataclass(frozen=True, slots=True)
class PanelOutage:
    """A component that does not work, why, and what to do."""

    component: Component
    cause: Text
    next_step: Text

    @property
    def effect(self) -> Text:
        """Return what stops and what still works."""
        return _EFFECTS[self.component]

    def as_condition(self) -> Condition:
        return Condition(
            rule=_RULES[self.component],
            key=self.component,
            subject="etcdpanel",
            cause=join_sentences(self.cause, self.effect),
            next_step=self.next_step,
            path="/alerts/",
        )
