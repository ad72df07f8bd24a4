"""Keep a discovery store's password out of a member's command line and log.

Every user of a machine can read command lines, so etcd gets the password from its
environment. etcd logs both its arguments and its variables when it starts.
"""

import re
from collections.abc import Iterable

_FLAG, _VARIABLE = "--discovery-password=", "ETCD_DISCOVERY_PASSWORD"
# The value is part of a JSON string, which may be cut off.
_LOGGED = re.compile(rf'({_FLAG}|"{_VARIABLE}", ?"variable-value": ?")(?:\\.|[^"\\])*')


def public_flags(flags: Iterable[str]) -> tuple[str, ...]:
    return tuple(flag for flag in flags if not flag.startswith(_FLAG))


def secret_variables(flags: Iterable[str]) -> dict[str, str]:
    """Return environment variables for the flags that `public_flags` leaves out."""
    values = [flag.removeprefix(_FLAG) for flag in flags if flag.startswith(_FLAG)]
    return {_VARIABLE: values[-1]} if values else {}


def redact_log_line(line: str) -> str:
    if _FLAG not in line and _VARIABLE not in line:  # much faster than the pattern
        return line
    return _LOGGED.sub(r"\1[redacted]", line)
