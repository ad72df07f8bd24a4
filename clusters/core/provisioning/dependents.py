"""What else uses a cluster's volumes or network, and what that means for a delete."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from clusters.core.errors import ConflictError, Problem, advisory_problem
from clusters.core.health.lost_data import OTHER_HOME
from clusters.core.health.stopped import RUNS_OUTSIDE, advise_hand_over
from clusters.core.text import NOTHING, Text, join_sentences, say

# The kind of the live read that finds them
FIND_DEPENDENTS = "find_dependents"
CONTAINERS_ATTACHED = "containers_attached"
VOLUME_IN_USE = "volume_in_use"
DATA_USED_ELSEWHERE = "data_used_elsewhere"
# The remedy of a delete that found the cluster running from an export. It has no retry:
# that would erase the data once those members are down.
DISCONNECT = "disconnect"
_MAX_NAMES = 20

CERTIFICATES_END = advisory_problem(
    "accept",
    "certificates_end",
    say(
        "The delete removes the CA keys, and no destination has them. If you restore "
        "this cluster later, each client needs a new certificate."
    ),
)


@dataclass(frozen=True, kw_only=True, slots=True)
class Dependent:
    """A container, unit or process that a delete of the cluster does not remove.

    It uses the `volume`, or else the cluster's own network. With `may_be_export`, it is
    part of a Compose project or has a member's name. `member_of` is the other cluster
    that it is a member of. With `blocks_removal`, the delete is refused.
    """

    name: str
    host: str
    volume: str = ""
    blocks_removal: bool = False
    is_running: bool = True
    may_be_export: bool = False
    is_exported_member: bool = False
    member_of: str = ""


def find_attached(found: Sequence[Dependent]) -> list[Dependent]:
    """Return the containers that must leave a network, so that it can be removed.

    The network is kept on a host where the members of another cluster use it.
    """
    on_network = [one for one in found if not one.volume]
    shared = {one.host for one in on_network if one.member_of}
    return [one for one in on_network if one.host not in shared]


def dependent_problems(name: str, found: Sequence[Dependent]) -> list[Problem]:
    """Return the problems of volumes in use, and of attached containers."""
    problems = []
    if any(one.blocks_removal for one in found):
        text = join_sentences(*explain_volumes_in_use(name, found))
        problems.append(Problem(field="name", code=VOLUME_IN_USE, text=text))
    elif any(one.volume for one in found):
        advice = advise_disconnect(name) if may_run_from_export(found) else NOTHING
        problem = Problem(
            field="accept",
            code=DATA_USED_ELSEWHERE,
            text=join_sentences(describe_data_in_use(found), advice),
            can_accept=True,
        )
        problems.append(problem)
    if attached := find_attached(found):
        effect = say(
            "If you accept this (etcdpanel cluster delete {name} --accept "
            "containers_attached), the delete detaches them from it. It neither stops "
            "nor removes them.",
            name=name,
        )
        problem = Problem(
            field="accept",
            code=CONTAINERS_ATTACHED,
            text=join_sentences(describe_attached(name, attached), effect),
            can_accept=True,
        )
        problems.append(problem)
    return problems


def other_home_problem(members: Iterable[str]) -> Problem:
    text = say(
        "The delete neither stops these members nor removes their data, because they "
        "run from another home: {names}.",
        names=format_names(members),
    )
    return advisory_problem("accept", OTHER_HOME, text)


def describe_attached(name: str, attached: Sequence[Dependent]) -> Text:
    text = say(
        "Other containers are attached to the network of {name}: {names}.",
        name=name,
        names=format_names(one.name for one in attached),
    )
    if any(one.is_running for one in attached):
        return text
    return join_sentences(text, describe_stranded([one.name for one in attached]))


def describe_stranded(names: Sequence[str]) -> Text:
    text = say(
        "Stopped containers cannot start without that network until they are detached "
        "from it: {names}.",
        names=format_names(names),
    )
    return text if names else NOTHING


def describe_data_in_use(found: Sequence[Dependent]) -> Text:
    users = [one for one in found if one.volume]
    return say(
        "The delete erases {volumes}, although that data is in use by {users}.",
        volumes=format_names(one.volume for one in users),
        users=format_names(f"{one.name} ({one.host})" for one in users),
    )


def explain_volumes_in_use(name: str, found: Sequence[Dependent]) -> tuple[Text, Text]:
    """Return who uses which volumes, and the advice."""
    users = [one for one in found if one.volume]
    why = say(
        "{name} cannot be deleted, because its data in {volumes} is in use by {users}.",
        name=name,
        volumes=format_names(one.volume for one in users),
        users=format_names(f"{one.name} ({one.host})" for one in users),
    )
    if may_run_from_export(found):
        return why, advise_disconnect(name)
    return why, say(
        "The panel removes nothing that it did not create. Remove those first, even if "
        "they are stopped."
    )


class RunsElsewhereError(ConflictError):
    """A member cannot start, because another etcd runs on its data."""

    def __init__(self, name: str, users: Sequence[Dependent]) -> None:
        super().__init__(
            say(
                "No member was started, because the data in {volumes} is in use by "
                "{users}.",
                volumes=format_names(one.volume for one in users),
                users=format_names(f"{one.name} ({one.host})" for one in users),
            ),
            code=RUNS_OUTSIDE,
            advice=advise_hand_over(name),
        )


def advise_disconnect(name: str) -> Text:
    return say(
        "If the cluster runs from an export now, a delete would erase its data. To "
        "keep the data, disconnect the cluster instead (etcdpanel cluster disconnect "
        "{name}).",
        name=name,
    )


def may_run_from_export(found: Sequence[Dependent]) -> bool:
    return any(one.volume and one.may_be_export for one in found)


def format_names(names: Iterable[str]) -> str:
    ordered = sorted(set(names))
    more = ["…"] if len(ordered) > _MAX_NAMES else []
    return ", ".join([*ordered[:_MAX_NAMES], *more])
