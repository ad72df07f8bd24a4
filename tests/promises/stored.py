"""Where the promises lie, and how they are read and written."""

import json
import tarfile
from pathlib import Path
from typing import Any

PROMISES = Path(__file__).parents[1] / "data" / "promises"
# Python 3.11.2, which Debian 12 has, unpacks without a filter.
SAFELY: Any = {"filter": "data"} if hasattr(tarfile, "data_filter") else {}


def promised(name: str) -> Any:
    return json.loads((PROMISES / name).read_text(encoding="utf-8"))


def promise(name: str, what: Any) -> None:
    PROMISES.mkdir(exist_ok=True)
    text = json.dumps(what, indent=1, ensure_ascii=False)
    (PROMISES / name).write_text(text + "\n", encoding="utf-8")


def recordings(kind: str) -> list[str]:
    """The file names of one kind of promise, one for each recorded commit."""
    names = sorted(path.name for path in PROMISES.glob(f"{kind}-*.json"))
    assert names, f"no recording of {kind}"
    return names
