"""Time the health checks of two clusters: `python -m tests.bench.check_timing A B N`.

It runs with the settings of a stopped panel, and prints N pairs for each kind of check.
"""

import json
import sys
import time
from collections.abc import Callable
from functools import partial

import django

from tests.bench import pairs

CHECKS_PER_RUN = 30
LISTING_SECONDS = 5.0


def build_checks(name: str) -> dict[str, Callable[[], object]]:
    """Return the monitor's two kinds of check, each from loading to storing."""
    from clusters.engine import sweep
    from clusters.engine.health import results
    from clusters.engine.hosts.listings import ListingCache
    from clusters.engine.monitor import quick
    from clusters.engine.monitor.definitions import DefinitionCache
    from clusters.etcd.channels import ChannelPool
    from clusters.models import Cluster, Observation

    pk = Cluster.objects.get(name=name).pk
    listings, channels = ListingCache(), ChannelPool(8)
    load = DefinitionCache().load

    def check_fully() -> sweep.Checked:
        checked = sweep.check_cluster(pk, may_repair=False)
        if not checked or Observation.objects.get(cluster=pk).status != "healthy":
            raise RuntimeError(f"{name} is not healthy")
        return checked

    observed = check_fully().observed
    baseline = quick.Baseline.from_full_check(next(load([pk])), observed, 2)

    def check_quickly() -> None:
        due = next(load([pk]))
        found = baseline and quick.run(
            due, baseline, listings, channels, LISTING_SECONDS
        )
        if found is None:
            raise RuntimeError(f"{name} needs a full check")
        results.store([found], wait=False)

    return {"quick": check_quickly, "full": check_fully}


def _timed(check: Callable[[], object], _number: int) -> pairs.Timed:
    check()  # opens the channels
    began = time.monotonic()
    for _ in range(CHECKS_PER_RUN):
        check()
    return (time.monotonic() - began) / CHECKS_PER_RUN, {}


def main(first: str, second: str, count: str) -> None:
    django.setup()
    ours, theirs = build_checks(first), build_checks(second)
    found = {
        kind: pairs.ratios_of(
            pairs.measure_pairs(
                int(count), partial(_timed, ours[kind]), partial(_timed, theirs[kind])
            )
        )
        for kind in ours
    }
    json.dump(found, sys.stdout)


if __name__ == "__main__":
    main(*sys.argv[1:])
