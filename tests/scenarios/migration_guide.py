"""Run the commands of the migration guide as they are printed."""

import re
import shlex
import subprocess
import sys

from etcdpanel.home import ROOT

GUIDE = ROOT / "docs/guides/migration.md"


def read_recipe(heading: str) -> str:
    return GUIDE.read_text().partition(f"\n## {heading}\n")[2].partition("\n## ")[0]


class Recipe:
    """The `etcdpanel` commands of one section, which are run in their order."""

    def __init__(self, panel, heading: str, own: dict[str, str]) -> None:
        """`own` has the test's replacements for the guide's names and addresses."""
        self.panel = panel
        examples = re.compile(rf"\b({'|'.join(map(re.escape, own))})\b")
        lines = re.findall(r"etcdpanel ([^`\n]+)", read_recipe(heading))
        missing = own.keys() - set(examples.findall("\n".join(lines)))
        assert not missing, f"the guide's commands do not contain {missing}"
        self.remaining = [
            examples.sub(lambda found: own[found[0]], line) for line in lines
        ]

    def run(self, expected: str, typed: str = "") -> str:
        """Run the next command, which must contain `expected`; return its output."""
        line = self.remaining.pop(0)
        assert expected in line
        done = subprocess.run(
            [sys.executable, "-m", "etcdpanel", *shlex.split(line)],
            env=self.panel.environment,
            cwd=ROOT,
            input=typed,
            capture_output=True,
            text=True,
            timeout=300,
            check=False,
        )
        assert done.returncode == 0, f"{line}\n{done.stdout}{done.stderr}"
        return done.stdout
