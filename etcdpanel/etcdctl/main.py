"""Get a cluster's endpoints and certificates, then replace this process with etcdctl.

The panel never sees etcdctl's arguments, which may hold values and passwords.
"""

import json
import os
import signal
import sys
from collections.abc import Mapping, Sequence
from itertools import takewhile
from typing import Any
from urllib.parse import urlsplit

from etcdpanel.etcdctl.endpoints import choose_endpoints, without_cluster_flag
from etcdpanel.etcdctl.files import create_process_files
from etcdpanel.etcdctl.program import find_etcdctl
from etcdpanel.help_page import get_translator
from etcdpanel.remote.errors import BAD_INPUT, INTERRUPTED
from etcdpanel.remote.selection import select_target
from etcdpanel.remote.target import is_loopback
from etcdpanel.standalone_parsers import build_etcdctl_parser
from etcdpanel.subcommands import capture_command

# As a shell reports a program that it cannot run or find
CANNOT_RUN, NOT_FOUND = 126, 127
_ACCESS_COMMAND = "export-client-access"
_ENDPOINT_FLAGS = {"endpoints", "discovery-srv"}
_OPTIONS_WITH_VALUE = ("--as", "--minutes", "--url")


def main(args: Sequence[str], url: str | None = None) -> int:
    """Return an exit code only if etcdctl could not be started."""
    own, arguments = split_arguments(args)
    options = build_etcdctl_parser().parse_args(own)
    request = [_ACCESS_COMMAND]
    request += [f"--as={options.etcd_user}"] if options.etcd_user is not None else []
    request += [f"--minutes={options.minutes}"] if options.minutes is not None else []
    request += ["--no-certificate"] if "cert" in find_flags(arguments) else []
    url = url if options.url is None else options.url
    try:
        answer = capture_command([*request, options.name], url)
    except KeyboardInterrupt:
        return INTERRUPTED
    if answer.returncode:
        return answer.returncode
    access = json.loads(answer.stdout)
    if find_flags(arguments) & _ENDPOINT_FLAGS:
        return _execute(access, arguments, ())
    panel = select_target(url, _ACCESS_COMMAND)
    is_panel_here = panel is None or is_loopback(urlsplit(panel.url).hostname)
    endpoints = choose_endpoints(access, is_panel_here=is_panel_here)
    if not endpoints:
        refusal = access.get("refusal") or (
            f"On this machine, the endpoints may be another etcd than {options.name}.\n"
            "Forward a member's port with ssh -L, and pass --endpoints."
        )
        sys.stderr.write(f"{refusal}\n")
        return BAD_INPUT
    arguments = without_cluster_flag(arguments, access, endpoints)
    return _execute(access, arguments, endpoints)


def split_arguments(args: Sequence[str]) -> tuple[Sequence[str], Sequence[str]]:
    """Split after the cluster's name. argparse would drop a `--` from the rest."""
    position = 0
    while position < len(args) and args[position].startswith("-"):
        position += 2 if args[position] in _OPTIONS_WITH_VALUE else 1
    return args[: position + 1], args[position + 1 :]


def find_flags(arguments: Sequence[str]) -> set[str]:
    """Return the names of the long flags that the user gives etcdctl."""
    words = takewhile(lambda word: word != "--", arguments)
    return {word[2:].partition("=")[0] for word in words if word.startswith("--")}


def _execute(
    access: Mapping[str, Any], arguments: Sequence[str], endpoints: Sequence[str]
) -> int:
    _ = get_translator()
    program = find_etcdctl(access["version"])
    if program is None:
        sys.stderr.write(
            _("Cannot find etcdctl. Install it in a folder on PATH.") + "\n"
        )
        return NOT_FOUND
    given, client = find_flags(arguments), access["client"] or {}
    contents = {
        "cacert": access["ca"],
        "cert": client.get("certificate"),
        "key": client.get("key"),
    }
    files = {k: text for k, text in contents.items() if text and k not in given}
    flags = {name: str(path) for name, path in create_process_files(files).items()}
    notes = [client.get("note")] if "user" not in given else []
    if endpoints:
        flags["endpoints"] = ",".join(endpoints)
        if not access.get("loopback_ids"):  # nothing shows that they work from here
            notes.append(access["note"])
    if sys.stderr.isatty():
        sys.stderr.writelines(f"etcdpanel: {note}\n" for note in notes if note)
    sys.stderr.flush()
    # Python ignores these, and etcdctl would inherit that.
    for number in (signal.SIGPIPE, signal.SIGXFSZ):
        signal.signal(number, signal.SIG_DFL)
    filled = [f"--{name}={value}" for name, value in flags.items()]
    try:
        os.execve(program, [str(program), *filled, *arguments], _environment(flags))  # noqa: S606
    except OSError as error:
        sys.stderr.write(f"{program}: {error.strerror}\n")
        return CANNOT_RUN


def _environment(flags: Mapping[str, str]) -> dict[str, str]:
    """Drop the variables that the flags replace: etcdctl refuses to have both.

    ETCDCTL_CLUSTER would replace the endpoints too.
    """
    names = [*flags, "discovery_srv", "cluster"] if "endpoints" in flags else flags
    replaced = {f"ETCDCTL_{name.upper()}" for name in names}
    return {name: text for name, text in os.environ.items() if name not in replaced}
