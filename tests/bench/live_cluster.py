"""Clusters that the panel or a script changes while a client writes.

Each run gets its own panel-created cluster. Every acknowledged write must exist at the
end.
"""

from collections.abc import Iterator
from contextlib import contextmanager

from tests.bench import pairs
from tests.bench.outcome import Outcome
from tests.bench.rest import PanelApi
from tests.support.etcd.continuous_writer import ContinuousWriter
from tests.support.plain import PLAIN
from tests.support.ports import free_ports
from tests.up.panels import Panel

SIZE = 3
PAUSE, PAUSE_OF_SCRIPT = "pause", "pause (reference)"


class LiveClusterBenchmark:
    """A panel, and the counts of acknowledged and lost writes over all runs."""

    def __init__(self, panel: Panel, api: PanelApi, version: str) -> None:
        self.panel = panel
        self.api = api
        self.version = version
        self.written = self.missing = 0

    @contextmanager
    def cluster(self, name: str, *, by_panel: bool) -> Iterator[list[str]]:
        """Yield a new cluster's endpoints; repair is paused for a script's cluster."""
        ports = free_ports(2 * SIZE)
        self.api.create(
            {
                **PLAIN,
                "name": name,
                "size": SIZE,
                "version": self.version,
                "hosts": ["local"],
                "client_ports": ports[:SIZE],
                "peer_ports": ports[SIZE:],
            }
        )
        if not by_panel:
            self.api.rest.call("PATCH", f"/clusters/{name}/", {"hands_off": True})
        yield [f"127.0.0.1:{port}" for port in ports[:SIZE]]
        self.api.delete(name)

    @contextmanager
    def writes(self, endpoints: list[str]) -> Iterator[ContinuousWriter]:
        with ContinuousWriter(endpoints).going_on() as writes:
            yield writes
        self.written += len(writes.kept)
        self.missing += len(writes.missing(endpoints[0]))

    @property
    def note(self) -> str:
        return f"{self.written} writes meanwhile, {self.missing} lost"


def overhead_outcome(
    figure: str, target: float, found: list[pairs.Pair], notes: list[str]
) -> Outcome:
    """Return how many milliseconds longer the panel took than the script."""
    more = sorted((pair.ours - pair.theirs) * 1000 for pair in found)
    ratios = pairs.ratios_of(found)
    return Outcome(
        figure=figure,
        target=target,
        unit="ms",
        median=pairs.quantile(more, 0.5),
        least=more[0],
        most=more[-1],
        ours=ratios["ours"],
        theirs=ratios["theirs"],
        count=len(found),
        notes=notes,
        raw=ratios,
    )


def pauses(found: list[pairs.Pair]) -> list[pairs.Pair]:
    """Return each pair's longest write pause for the panel and the script."""
    return [
        pairs.Pair(ours=pair.parts[PAUSE], theirs=pair.parts[PAUSE_OF_SCRIPT])
        for pair in found
    ]
