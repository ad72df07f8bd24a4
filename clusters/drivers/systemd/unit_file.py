"""The text of a member's unit and of its restart drop-in.

Every user of the machine can read a unit. A comment in it records the instance as JSON,
so that one rename creates both.
"""

import json
from typing import Any

from clusters.core.errors import BackendError
from clusters.core.exports.systemd import format_exec_line
from clusters.core.hosts import systemd_layout as layout
from clusters.core.hosts.container import OPEN_FILES
from clusters.core.hosts.secret_flags import config_variables, public_flags
from clusters.core.text import quote, say
from clusters.drivers.base import STOP_SECONDS, LaunchSpec

RECORD_PREFIX = "# etcdpanel: "
# Also for temporary members. systemd 239 knows them all; systemd-run rejects others.
HARDENING = (
    f"User={layout.USER}",
    "UMask=0077",
    f"LimitNOFILE={OPEN_FILES}",
    "CapabilityBoundingSet=",
    "NoNewPrivileges=yes",
    "ProtectSystem=strict",
    "ProtectHome=yes",
    "PrivateTmp=yes",
    "PrivateDevices=yes",
    "ProtectKernelTunables=yes",
    "ProtectKernelModules=yes",
    "ProtectControlGroups=yes",
    "RestrictNamespaces=yes",
    "RestrictRealtime=yes",
    "LockPersonality=yes",
    "MemoryDenyWriteExecute=yes",
    "SystemCallArchitectures=native",
    "SystemCallFilter=@system-service",
    "SystemCallErrorNumber=EPERM",
)

# `on-failure` leaves a member down that was removed from its cluster: etcd then exits
# with 0. It would also leave one down that `kill` has ended, unlike a container.
# The assertion keeps a member that has lost its data from starting empty. Recent
# versions of systemd skip it for automatic restarts, so ExecCondition repeats it.
RESTART_DROP_IN = """\
[Unit]
AssertPathExistsGlob=%s

[Service]
Restart=on-failure
RestartForceExitStatus=SIGTERM SIGINT SIGHUP
ExecCondition=/bin/sh -c "ls -d %s >/dev/null"
"""


def format_unit(launch: LaunchSpec, instance_id: str, data_folder: str = "") -> str:
    """Return the unit. `Type=notify` would block until the member has a quorum."""
    for flag in launch.flags:
        _check_flag(flag)
    flags = public_flags(launch.flags)
    record = {
        "id": instance_id,
        "labels": dict(launch.labels),
        "version": launch.version,
        "volume": launch.volume,
        "flags": flags,
    }
    data = layout.data_dir(launch.volume, data_folder)
    variables = config_variables(launch.flags, layout.files_dir(launch.name))
    lines = (
        "# Managed by etcdpanel, which replaces this file. Use a drop-in for changes.",
        RECORD_PREFIX + json.dumps(record),
        "[Unit]",
        f"Description=etcd member {launch.name}",
        "Wants=network-online.target",
        "After=network-online.target",
        f"RequiresMountsFor={data}",
        "StartLimitIntervalSec=0",
        "",
        "[Service]",
        "Type=exec",
        "ExecStart=" + format_exec_line(layout.program_path(launch.version), *flags),
        *(f"Environment={name}={value}" for name, value in variables.items()),
        f"SyslogIdentifier={log_identifier(instance_id)}",
        "Restart=no",
        "RestartSec=2",
        f"TimeoutStopSec={STOP_SECONDS}",
        f"ReadWritePaths={data}",
        "RestrictAddressFamilies=AF_INET AF_INET6 AF_UNIX AF_NETLINK",
        *HARDENING,
        "",
        "[Install]",
        "WantedBy=multi-user.target",
    )
    return "\n".join(lines) + "\n"


def log_identifier(instance_id: str) -> str:
    """Return the journal tag that separates it from earlier units of this name."""
    return f"etcd-{instance_id.partition('.')[0]}"


def parse_record(text: str) -> dict[str, Any]:
    """Parse an instance's record or a volume's labels; empty if they are invalid."""
    try:
        record = json.loads(text.removeprefix(RECORD_PREFIX))
    except ValueError:
        return {}
    return record if isinstance(record, dict) else {}


def _check_flag(flag: str) -> None:
    if not flag.replace("\n", "").isprintable():
        raise BackendError(
            say(
                "The value of {flag} contains a control character, which a systemd "
                "unit cannot hold.",
                flag=quote(flag.partition("=")[0]),
            ),
            code="flag_invalid",
            advice=say("Remove the character."),
        )
