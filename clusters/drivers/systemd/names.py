"""Validation of the names that become paths and unit names on a machine."""

import re
import secrets

from clusters.core.errors import BackendError
from clusters.core.text import say

# As for Docker volumes. The driver's temporary folders begin with a dot.
_NAME = re.compile(r"[a-zA-Z0-9][-a-zA-Z0-9_.]{0,119}")
_ID = re.compile(rf"[0-9a-f]{{24}}\.({_NAME.pattern})")


def check_name(name: str) -> str:
    """Return the name; raise BackendError if it is not a plain file name."""
    if _NAME.fullmatch(name) is None:
        raise BackendError(
            say("“{name}” is not a valid folder name.", name=name[:100]),
            code="name_invalid",
        )
    return name


def new_instance_id(name: str) -> str:
    """Return a unique ID. It includes the name, so that no command must search."""
    return f"{secrets.token_hex(12)}.{check_name(name)}"


def name_in(instance_id: str) -> str:
    """Return the instance's name, or "" if this driver did not issue the ID."""
    found = _ID.fullmatch(instance_id)
    return found[1] if found else ""
