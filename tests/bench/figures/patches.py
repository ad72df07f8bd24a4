"""What the patches of docs/internals/architecture.md gain: each against its absence.

Pages come from two real web processes, with 100 clusters. The other figures are timed
in a process of their own (`tests/bench/patch_timing.py`).
"""

import json
import subprocess
import sys

from etcdpanel.home import ROOT
from tests.bench import pairs
from tests.bench.figures import pages
from tests.bench.outcome import Outcome, of_ratios
from tests.up.panels import Panel

PAGES = ("list", "cluster")


def measure(count: int) -> list[Outcome]:
    with pages.web_process(pages.FEW, pages.HOSTS) as (panel, get):
        return [*_measure_pages(count, get), *_measure_calls(count, panel)]


def _measure_pages(count: int, get: pages.Get) -> list[Outcome]:
    unpatched = {"DJANGO_SETTINGS_MODULE": "tests.bench.unpatched_settings"}
    with pages.web_process(pages.FEW, pages.HOSTS, **unpatched) as (_, reference):
        found = {
            name: pages.compare(count, pages.PAGES[name], get, reference)
            for name in PAGES
        }
    return [
        of_ratios(f"compiled: {name} page", None, pairs.ratios_of(measured), [])
        for name, measured in found.items()
    ]


def _measure_calls(count: int, panel: Panel) -> list[Outcome]:
    command = [sys.executable, "-m", "tests.bench.patch_timing", str(count)]
    output = subprocess.check_output(command, cwd=ROOT, env=panel.environment)
    return [
        of_ratios(name, None, pairs.ratios_of([pairs.Pair(**one) for one in found]), [])
        for name, found in json.loads(output).items()
    ]
