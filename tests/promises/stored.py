"""Location of the compatibility recordings, and helpers to read and write them."""

import json
import tarfile
from pathlib import Path
from typing import Any

RECORDINGS_DIR = Path(__file__).parents[1] / "data" / "promises"
# Python 3.11.2 (Debian 12) has no extraction filters.
SAFE_EXTRACT: Any = {"filter": "data"} if hasattr(tarfile, "data_filter") else {}


def read_recording(name: str) -> Any:
    return json.loads((RECORDINGS_DIR / name).read_text(encoding="utf-8"))


def write_recording(name: str, content: Any) -> None:
    RECORDINGS_DIR.mkdir(exist_ok=True)
    text = json.dumps(content, indent=1, ensure_ascii=False)
    (RECORDINGS_DIR / name).write_text(text + "\n", encoding="utf-8")


def recordings(kind: str) -> list[str]:
    """Return the file names of one kind of recording, one per recorded commit."""
    names = sorted(path.name for path in RECORDINGS_DIR.glob(f"{kind}-*.json"))
    assert names, f"no recording of {kind}"
    return names
