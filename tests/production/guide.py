"""The commands of the production guide."""

import re
import shlex

from etcdpanel.home import ROOT

TEXT = (ROOT / "docs/guides/production.md").read_text()
_BLOCK = re.compile(r"^```sh\n(.*?)^```$", re.DOTALL | re.MULTILINE)
_VARIABLES = set(re.findall(r"^(\w+)=", _BLOCK.findall(TEXT)[0], re.MULTILINE))


def script(heading: str, next_heading: str, **values: object) -> str:
    """Return the commands between two headings, with values for the first block."""
    assert values.keys() <= _VARIABLES
    section = TEXT[TEXT.index(f"# {heading}\n") : TEXT.index(f"# {next_heading}\n")]
    blocks = _BLOCK.findall(section)
    assert blocks
    given = (f"{name}={shlex.quote(str(value))}\n" for name, value in values.items())
    return "".join(["set -euo pipefail\n", *given, *blocks])


def first_password(output: str) -> str:
    return re.search(r"First login: admin / (\S+)", output)[1]
