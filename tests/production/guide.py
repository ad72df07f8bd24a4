"""The commands of the production guide, and of the guide to panel backups."""

import re
import shlex

from etcdpanel.home import ROOT

TEXT = (ROOT / "docs/guides/production.md").read_text()
BACKUP_TEXT = (ROOT / "docs/guides/panel-backup.md").read_text()
_BLOCK = re.compile(r"^```sh\n(.*?)^```$", re.DOTALL | re.MULTILINE)
_VARIABLES = set(re.findall(r"^(\w+)=", _BLOCK.findall(TEXT)[0], re.MULTILINE))


def script(heading: str, next_heading: str, text: str = TEXT, **values: object) -> str:
    """Return the commands between two headings, with values for the first block."""
    assert values.keys() <= _VARIABLES
    section = text[text.index(f"# {heading}\n") : text.index(f"# {next_heading}\n")]
    blocks = _BLOCK.findall(section)
    assert blocks
    given = (f"{name}={shlex.quote(str(value))}\n" for name, value in values.items())
    return "".join(["set -euo pipefail\n", *given, *blocks])


def backup_and_restore(heading: str, next_heading: str) -> str:
    """Return the commands for the old and the new server, to run on the same one."""
    passphrase = "(umask 077; echo correct horse >passphrase.txt)\n"
    return passphrase + script(heading, next_heading, BACKUP_TEXT)


def first_password(output: str) -> str:
    return re.search(r"First login: admin / (\S+)", output)[1]
