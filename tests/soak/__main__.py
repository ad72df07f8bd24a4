"""`python -m tests.soak [--minutes 3] [--database postgres]`; see `make soak-panel`."""

import argparse
import os
import sys
import time

from etcdpanel.up.console import say
from tests.soak.runner import run_soak

DATABASES = ("sqlite", "postgres")


def main() -> int:
    options = _arguments()
    say(f"ETCDPANEL_SEED={options.seed} repeats the same choices")
    outcome = run_soak(options.minutes, options.seed, options.database, say)
    say("\n" + "\n".join(outcome.lines))
    return 1 if outcome.faults else 0


def _arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="python -m tests.soak")
    default = float(os.environ.get("MINUTES") or 3)
    parser.add_argument("--minutes", type=float, default=default)
    default = os.environ.get("DATABASE") or DATABASES[0]
    parser.add_argument("--database", choices=DATABASES, default=default)
    seed = int(os.environ.get("ETCDPANEL_SEED") or time.time())
    parser.add_argument("--seed", type=int, default=seed)
    return parser.parse_args()


if __name__ == "__main__":
    sys.exit(main())
