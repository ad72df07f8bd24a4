"""The warnings that every restore in place, undo and recovery shares."""

from collections.abc import Iterator
from dataclasses import dataclass

from clusters.core.auth.restore import restart_clients_warning
from clusters.core.backups.key_counts import emptying_warnings
from clusters.core.backups.point_in_time import UnknownLeases
from clusters.core.errors import Problem, warning_problem
from clusters.core.text import Text, Value, quote, say, with_details
from clusters.models import Cluster, Operation, Snapshot
from clusters.models.clusters.restores import find_cut_over_of
from clusters.queries.backups.restore_validation import may_have_authentication

TOOK_PORTS = "undo_of_migration"
UNDOES_CUT_OVER, REDOES_CUT_OVER = "undoes_cut_over", "redoes_cut_over"
CUT_OVER_CODES = frozenset({TOOK_PORTS, UNDOES_CUT_OVER, REDOES_CUT_OVER})


@dataclass(frozen=True, kw_only=True, slots=True)
class RestoredData:
    """The data that would replace a cluster's. None is unknown.

    Without a `source`, the members have it, with the current users.
    """

    source: Snapshot | None = None
    revision: int | None = None
    keys: int | None = None
    unknown_leases: UnknownLeases | None = None

    @classmethod
    def of(cls, row: Snapshot | None) -> RestoredData:
        if row is None:
            return cls()
        return cls(source=row, revision=row.revision, keys=row.manifest["keys"])


def replacement_warnings(
    cluster: Cluster, data: RestoredData, keys_now: int | None
) -> Iterator[Problem]:
    """Yield warnings about the keys, a cut-over and the clients."""
    yield from emptying_warnings(cluster.name, keys_now, data.keys)
    if data.source and data.revision:
        yield from _cut_over_warnings(cluster, data.source.key, data.revision)
    source = data.source
    if (
        source.manifest["authentication"]
        if source
        else may_have_authentication(cluster)
    ):
        yield restart_clients_warning()


def _cut_over_warnings(cluster: Cluster, key: str, revision: int) -> Iterator[Problem]:
    now = find_cut_over_of(cluster)
    if (then := find_cut_over_of(cluster, key, revision)) == now:
        return
    if then and not now:
        text = say(
            "This data is from the cut-over from {source}, which was undone. It lacks "
            "the later writes to {source}. To get those, cut over again instead.",
            source=name_source(then),
        )
        yield warning_problem("accept", REDOES_CUT_OVER, text)
    elif now:
        yield _earlier_data_warning(cluster, now)


def _earlier_data_warning(cluster: Cluster, cut_over: Operation) -> Problem:
    names: dict[str, Value] = {"name": cluster.name, "source": name_source(cut_over)}
    if cut_over.request.get("client_ports"):
        text = say(
            "This data is from before the cut-over from {source}. {name} has taken the "
            "ports of {source}, whose clients would then use the wrong data. Choose "
            "data from after the cut-over, or restore this as a new cluster.",
            **names,
        )
        return warning_problem("accept", TOOK_PORTS, text)
    text = say(
        "This data is from before the cut-over from {source}. {name} loses the "
        "source's data and all later writes, so move its clients back to {source} "
        "first.",
        **names,
    )
    return warning_problem("accept", UNDOES_CUT_OVER, text)


def name_source(cut_over: Operation) -> Text:
    """A token that is limited to the target must not learn the source's name."""
    return with_details(say("the source"), quote(cut_over.request["migration"]))
