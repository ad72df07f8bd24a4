"""`make bench [FIGURES="processes docker discovery store …"] [PAIRS=11]`."""

import argparse
import json
import os
import sys
from collections.abc import Callable
from pathlib import Path

import pytest

from etcdpanel.up.console import print_error, say
from tests.bench import machine
from tests.bench.figures import (
    alerts,
    analysis,
    analysis_sample,
    apply,
    backups,
    busy,
    change_log,
    compare_files,
    connect,
    diagnose,
    diagnose_analyze,
    diagnose_file,
    discovery,
    docker,
    drill,
    durability,
    fetch,
    health,
    idle,
    key_restore,
    key_scan,
    keys,
    large,
    limits,
    machines,
    metrics,
    migration,
    pages,
    patches,
    postgres_pages,
    preflight,
    processes,
    readers,
    recovery,
    remote,
    repair,
    replace,
    resize,
    rolling,
    store,
    stream,
    tls,
)
from tests.bench.outcome import MISSED, Outcome, table

FIGURES: dict[str, Callable[[int], list[Outcome]]] = {
    "processes": processes.measure,
    "docker": docker.measure,
    "discovery": discovery.measure,
    "discovery-docker": discovery.measure_docker,
    "store": store.measure,
    "store-docker": store.measure_docker,
    "preflight": preflight.measure,
    "stream": stream.measure,
    "recovery": recovery.measure,
    "recovery-docker": recovery.measure_docker,
    "replace": replace.measure,
    "resize": resize.measure,
    "restart": rolling.restart,
    "upgrade": rolling.upgrade,
    "tls": tls.measure,
    "backups": backups.measure,
    "fetch": fetch.measure,
    "large": large.measure,
    "connect": connect.measure,
    "diagnose": diagnose.measure,
    "diagnose-analyze": diagnose_analyze.measure,
    "diagnose-file": diagnose_file.measure,
    "compare-files": compare_files.measure,
    "repair": repair.measure,
    "migration": migration.measure,
    "majority": backups.measure_recovery,
    "machines-ssh": machines.measure_ssh,
    "machines-ansible": machines.measure_ansible,
    "machines-engines": machines.measure_engines,
    "machines-drain": machines.measure_drain,
    "alerts": alerts.measure,
    "health": health.measure,
    "health-age": health.measure_age,
    "metrics": metrics.measure,
    "keys": keys.measure,
    "apply": apply.measure,
    "key-scan": key_scan.measure,
    "key-restore": key_restore.measure,
    "analysis": analysis.measure,
    "log-writing": change_log.measure_writing,
    "log-recording": change_log.measure_recording,
    "log-disaster": change_log.measure_disaster,
    "drill": drill.measure,
    "analysis-sample": analysis_sample.measure,
    "remote": remote.measure,
    "pages": pages.measure,
    "cluster-list": pages.measure_list,
    "pages-postgres": postgres_pages.measure,
    "patches": patches.measure,
    "idle": idle.measure,
    "checks": idle.measure_checks,
    "busy": busy.measure,
    "durable-create": durability.measure_create,
    "durable-cpu": durability.measure_cpu,
    "limits": limits.measure,
    "readers": readers.measure,
    "refusals": readers.measure_refusals,
}
GROUPS = {
    group: [name for name in FIGURES if name.startswith(f"{group}-")]
    for group in ("machines", "log", "durable")
}
PAIRS = 11


def main() -> int:
    arguments = _arguments()
    outcomes, left_out = [], []
    before = machine.facts()
    if (load := os.getloadavg()[0]) > 1:
        print_error(f"Warning: the load is {load:.1f}. Figures need an idle machine.")
    for name in arguments.figures:
        print_error(f"{name} …")
        try:
            outcomes += FIGURES[name](arguments.pairs)
        except (pytest.skip.Exception, pytest.fail.Exception) as missing:
            left_out.append(f"{name}: not run: {missing.msg}")
    facts = {**before, "load": f"{before['load']} → {machine.facts()['load']}"}
    say("\n".join(f"{key:9} {value}" for key, value in facts.items()))
    say(f"\n{table(outcomes)}")
    say("\n".join(left_out))
    if arguments.json:
        found = [outcome.as_json() for outcome in outcomes]
        kept = {"machine": facts, "figures": found, "left_out": left_out}
        arguments.json.write_text(json.dumps(kept, indent=1) + "\n")
    return 1 if any(outcome.verdict == MISSED for outcome in outcomes) else 0


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.bench", description=__doc__)
    named = os.environ.get("FIGURES", "").split()
    parser.add_argument("figures", nargs="*", help=" ".join([*FIGURES, *GROUPS]))
    parser.add_argument(
        "--pairs", type=int, default=int(os.environ.get("PAIRS") or PAIRS)
    )
    parser.add_argument("--json", type=Path, help="keep every number in this file")
    arguments = parser.parse_args()
    chosen = arguments.figures or named or list(FIGURES)
    arguments.figures = [one for name in chosen for one in GROUPS.get(name, [name])]
    if unknown := set(arguments.figures) - set(FIGURES):
        parser.error(f"no such figure: {' '.join(unknown)}")
    return arguments


if __name__ == "__main__":
    sys.exit(main())
