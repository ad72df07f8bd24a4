"""Labels by which the panel recognizes what it created on a host."""

import hashlib
import json
from collections.abc import Mapping
from typing import Any

from clusters.core.names import LABEL

# In place of a panel's ID in a listing: the objects of all panels.
ANY_INSTALLATION = "*"


def is_created_by(labels: Mapping[str, str], installation: str) -> bool:
    """Return whether the labels name this panel, or any for ANY_INSTALLATION."""
    found = labels.get(f"{LABEL}.installation")
    return found is not None and installation in {found, ANY_INSTALLATION}


def object_labels(
    *, installation: str, cluster: str, operation: str, fence: int
) -> dict[str, str]:
    """Return the ownership labels for a network, volume or container."""
    return {
        f"{LABEL}.installation": installation,
        f"{LABEL}.cluster": cluster,
        f"{LABEL}.operation": operation,
        f"{LABEL}.fence": str(fence),
    }


def spec_hash(settings: Mapping[str, Any]) -> str:
    """Return a short hash of the settings that define an instance."""
    canonical = json.dumps(settings, sort_keys=True, separators=(",", ":"))
    return hashlib.sha256(canonical.encode()).hexdigest()[:16]
