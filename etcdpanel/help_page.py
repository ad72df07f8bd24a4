"""The pages of help: the everyday commands, and all of them by subject.

The lines come from the declared actions and the commands' source, without Django.
That is quick, and works while a setting is wrong or the panel has no home yet.
"""

import ast
import gettext as gettext_module
import os
import textwrap
from collections.abc import Callable, Collection, Iterable, Iterator

from etcdpanel import __version__
from etcdpanel.home import from_environment
from etcdpanel.installation import ROOT

CLUSTERS_DIR = ROOT / "clusters"


def _(message: str) -> str:
    """Mark a message for translation."""
    return message


PANEL_COMMANDS = {
    "run": _("Start the panel and print its address. Ctrl-C stops it."),
    "demo": _("Start the panel in the background, with a cluster of three."),
    "stop": _("Stop the panel. Members keep running."),
    "demo-clean": _("Delete the cluster of the demo, then stop the panel."),
}
SERVER_COMMANDS = {
    "prepare": _("Migrate the database, add the first user and collect static files."),
    "web": _("Run one web process."),
    "worker": _("Run one worker."),
    "scheduler": _("Run the scheduler of periodic tasks."),
    "write-deploy-files": _("Write the systemd, nginx and Compose files to a folder."),
}
# They run without Django, whether the panel is local or remote.
STANDALONE_COMMANDS = {
    "completion": _("Print the completion script for bash, zsh or fish."),
    "etcdctl": _("Run etcdctl with a cluster's endpoints and certificates."),
}
LOGIN_COMMANDS = {
    "login": _("Save the address of a remote panel and an API token."),
    "logout": _("Remove a saved login."),
}
USER_COMMANDS = {
    "createsuperuser": _("Add a user with the Admin role."),
    "changepassword": _("Set a user's password."),
}
# A command belongs to the first subject that has one of the words of its name.
SUBJECTS = {
    _("Command line"): {"login", "logout", "whoami", "completion"},
    _("Keys"): {"keys", "etcdctl", "access"},
    _("Alerts"): {
        *("alert", "alerts", "silence", "silences"),
        *("channel", "channels", "deliveries", "heartbeat"),
    },
    _("Security"): {
        *("tls", "ca", "certificate", "certificates", "server", "secret"),
        *("auth", "etcd", "permission"),
    },
    _("Users"): {"api", "role", "user", "users", "password", "audit", "factor"},
    _("Discovery"): {"discovery", "store", "stores"},
    _("Backups"): {
        *("snapshot", "snapshots", "destination", "destinations"),
        *("backup", "restore", "recover"),
        *("panel", "takeover"),
    },
    _("Hosts and operations"): {
        *("host", "hosts", "ssh", "operation", "operations", "reconcile", "roll"),
        "rollout",
    },
    _("Members"): {"member", "members", "leader", "resize", "spread", "logs"},
    _("Maintenance"): {
        *("options", "upgrade", "downgrade", "restart"),
        *("space", "compact", "defragment", "alarms", "maintenance"),
    },
    _("Clusters"): {
        *("cluster", "clusters", "credentials", "connection"),
        *("checkup", "prometheus", "apply", "migration", "late"),
    },
}
SUBJECT_ORDER = (
    *(_("Panel"), "Command line", "Clusters", "Keys", "Members", "Maintenance"),
    *("Backups", "Alerts", "Security", "Hosts and operations", "Discovery", "Users"),
)
# The words after `help`, with their subjects. None is the name of a command.
TOPICS = {
    **{s.lower().replace(" ", "-"): (s,) for s in SUBJECT_ORDER if " and " not in s},
    **dict.fromkeys(("hosts", "operations"), ("Hosts and operations",)),
    "all": SUBJECT_ORDER,
}
# With them, the first page fits a terminal of 24 lines.
EVERYDAY_COMMANDS = (
    *("run", "stop", "login", "create-cluster", "list-clusters", "show-cluster"),
    *("etcdctl", "logs", "list-alerts", "snapshot-cluster", "restore-cluster"),
    "delete-cluster",
)


def render_help(program: str, args: list[str]) -> str:
    """Return the page that `args` ask for, or "" if they ask for none."""
    match args:
        case [] | ["help" | "--help" | "-h"]:
            lines = _overview(program, get_translator())
        case ["help", topic] if topic.lower() in TOPICS:
            lines = _topic(TOPICS[topic.lower()], get_translator())
        case ["help", topic] if f"{topic.lower()}s" in TOPICS:
            return render_help(program, ["help", f"{topic}s"])
        case _:
            return ""
    return "\n".join([*lines, ""])


def _overview(program: str, translate: Callable[[str], str]) -> list[str]:
    summaries = PANEL_COMMANDS | STANDALONE_COMMANDS | LOGIN_COMMANDS
    summaries |= iter_panel_commands(EVERYDAY_COMMANDS)
    return [
        f"etcdpanel {__version__}: " + translate(_("create and manage etcd clusters")),
        "",
        f"  {program} [--url URL] {translate(_('COMMAND [OPTIONS]'))}",
        "",
        *_rows({name: summaries[name] for name in EVERYDAY_COMMANDS}, translate),
        "",
        translate(_("A command's options: %s help COMMAND")) % program,
        translate(_("More commands: %s help TOPIC, with one of")) % program,
        *textwrap.wrap(" ".join(TOPICS), initial_indent="  ", subsequent_indent="  "),
        translate(_("Django's own commands: %s")) % f"{program} help --all",
        translate(_("Home of this panel: %s")) % from_environment().path,
    ]


def _topic(subjects: Iterable[str], translate: Callable[[str], str]) -> list[str]:
    grouped, lines = group_by_subject(), []
    for subject in subjects:
        lines += ["", translate(subject), *_rows(grouped[subject], translate)]
    return lines[1:]


def _rows(summaries: dict[str, str], translate: Callable[[str], str]) -> list[str]:
    width = max(map(len, summaries)) + 2
    return [
        f"  {name:<{width}}{translate(summary)}" for name, summary in summaries.items()
    ]


def group_by_subject() -> dict[str, dict[str, str]]:
    """Map each subject to its commands' names and summaries."""
    found: dict[str, dict[str, str]] = {subject: {} for subject in SUBJECT_ORDER}
    found["Panel"] = PANEL_COMMANDS | SERVER_COMMANDS
    without_django = LOGIN_COMMANDS | STANDALONE_COMMANDS
    for name, summary in (*without_django.items(), *iter_panel_commands()):
        found.setdefault(get_subject(name), {})[name] = summary
    found["Users"] |= USER_COMMANDS
    return found


def get_subject(name: str) -> str:
    words = set(name.split("-"))
    known = (subject for subject, own in SUBJECTS.items() if own & words)
    # Only now, because of `show-ssh-key` and `rotate-secret-key`
    return next(known, "Keys" if "key" in words else _("Other commands"))


def iter_panel_commands(only: Collection[str] = ()) -> Iterator[tuple[str, str]]:
    """Yield the name and summary of these or all commands, without the old names."""
    # Imported here: the launcher also imports this module, and must stay small.
    from clusters.core.members.cluster_actions import ACTION_BY_COMMAND
    from clusters.core.old_names import OLD_COMMANDS

    for path in sorted((CLUSTERS_DIR / "management/commands").glob("[!_]*.py")):
        name = path.stem.replace("_", "-")
        if only and name not in only:
            continue
        if action := ACTION_BY_COMMAND.get(path.stem):
            yield name, str(action.summary)
        elif path.stem not in OLD_COMMANDS:
            yield name, parse_summary(path.read_text(encoding="utf-8"))


def parse_summary(source: str) -> str:
    """Return the translatable `help` string in a command's source, or ""."""
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Assign(
                targets=[ast.Name(id="help")],
                value=ast.Call(args=[ast.Constant(value=str(message))]),
            ):
                return message
            case _:
                pass
    return ""


def get_translator() -> Callable[[str], str]:
    """Return gettext for the shell's language, as the commands choose it."""
    names = ("LC_ALL", "LC_MESSAGES", "LANG")
    locale_name = next(filter(None, map(os.environ.get, names)), "")
    languages = ["zh_Hans"] if locale_name.lower().startswith("zh") else []
    return gettext_module.translation(
        "django", CLUSTERS_DIR / "locale", languages, fallback=True
    ).gettext
