"""The final snapshot of a delete: the user's choice, and how a request stores it.

The choice is True if the user asks for the snapshot, False if they decline, and None
for the default, which is a snapshot that expires.
"""

from collections.abc import Mapping
from typing import Any

from clusters.core.spec import SafetySnapshot
from clusters.core.text import Text, say

FINAL_SNAPSHOT_DAYS = 30
EXPIRES = "snapshot_expires"


def advise_declining(name: str) -> Text:
    return say(
        "To delete it without a final snapshot, run `etcdpanel cluster delete {name} "
        "--no-snapshot`, or send snapshot=false in REST.",
        name=name,
    )


def encode_choice(*, snapshot: bool | None) -> dict[str, Any]:
    """Return the fields of a delete's stored request."""
    taken = {"copies_first": SafetySnapshot.TRY.value}
    if snapshot is None:
        return {**taken, EXPIRES: True}
    return taken if snapshot else {}


def decode_choice(request: Mapping[str, Any]) -> bool | None:
    return None if request.get(EXPIRES) else bool(request.get("copies_first"))
