"""Keep a discovery store's password out of a member's command line and log.

Every user of a machine can read command lines, and etcd logs both its arguments and its
variables. So a member with such a password gets all its flags in a private
configuration file. The others also stay on its command line, where the panel reads them
back.
"""

import re
from collections.abc import Iterable, Sequence

from clusters.core.etcd.config_file import format_config_file

_CONFIG_FILE = "etcd.yml"
# Members of earlier releases of the panel have the password in one of these.
_FLAG, _VARIABLE = "--discovery-password=", "ETCD_DISCOVERY_PASSWORD"
# The value is part of a JSON string, which may be cut off.
_LOGGED = re.compile(rf'({_FLAG}|"{_VARIABLE}", ?"variable-value": ?")(?:\\.|[^"\\])*')


def public_flags(flags: Iterable[str]) -> tuple[str, ...]:
    return tuple(flag for flag in flags if not flag.startswith(_FLAG))


def secret_files(flags: Sequence[str]) -> dict[str, str]:
    """Return the private files that a member with these flags needs to start."""
    return {_CONFIG_FILE: format_config_file(flags)} if _has_secret(flags) else {}


def config_variables(flags: Sequence[str], files_dir: str) -> dict[str, str]:
    """Return the environment that makes etcd read the `secret_files` in a folder."""
    path = f"{files_dir}/{_CONFIG_FILE}"
    return {"ETCD_CONFIG_FILE": path} if _has_secret(flags) else {}


def _has_secret(flags: Sequence[str]) -> bool:
    return any(flag.startswith(_FLAG) for flag in flags)


def redact_log_line(line: str) -> str:
    if _FLAG not in line and _VARIABLE not in line:  # much faster than the pattern
        return line
    return _LOGGED.sub(r"\1[redacted]", line)
