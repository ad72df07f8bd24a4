"""The pages of help: the nouns, and the verbs of each.

The lines come from the declared actions and the commands' source, without Django.
That is quick, and works while a setting is wrong or the panel has no home yet.
"""

import ast
import gettext as gettext_module
import os
import textwrap
from collections.abc import Callable, Collection

from clusters.core.command_lookup import normalize_word
from clusters.core.command_names import NOUNS, TOP_LEVEL
from etcdpanel import __version__
from etcdpanel.home import from_environment
from etcdpanel.installation import MANUAL, ROOT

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
OWN_COMMANDS = (
    PANEL_COMMANDS
    | LOGIN_COMMANDS
    | STANDALONE_COMMANDS
    | SERVER_COMMANDS
    | USER_COMMANDS
)
NOUN_TITLES = {
    "": _("Commands without a noun"),
    "cluster": _("Clusters, managed by the panel or external"),
    "member": _("The members of a cluster"),
    "snapshot": _("Snapshots and continuous backup. To restore: cluster restore"),
    "key": _("Many keys at once. To get or put one: etcdctl CLUSTER get KEY"),
    "migration": _("Migrations from an external cluster to a managed one"),
    "host": _("The machines and Docker engines where members run"),
    "operation": _("Operations: the changes to clusters, with their steps and logs"),
    "alert": _("Alerts, silences, alert rules and the heartbeat"),
    "certificate": _("The certificates and CAs of a cluster"),
    "option": _("The etcd options of a cluster"),
    "maintenance": _("Maintenance windows and automatic maintenance"),
    "tls": _("Enabling TLS on a running cluster"),
    "application": _("The applications that use a cluster"),
    "auth": _("The etcd authentication of a cluster"),
    "etcd-user": _("The etcd users of a cluster"),
    "etcd-role": _("The etcd roles of a cluster"),
    "destination": _("Backup destinations: buckets and folders"),
    "channel": _("Notification channels for alerts"),
    "rollout": _("Rollouts: changes to many clusters, one after another"),
    "discovery": _("Discovery stores and their tokens"),
    "user": _("The panel's users. For etcd's users: etcd-user"),
    "token": _("API tokens"),
    "audit": _("The audit log"),
    "panel": _("The panel's own data"),
}
# The words after `help`, with the nouns that each shows
TOPICS = {
    **{word: (noun,) for noun in NOUNS for word in (noun, f"{noun}s")},
    **dict.fromkeys(("backup", "backups"), ("snapshot", "destination", "panel")),
    "security": ("tls", "certificate", "application", "auth", "etcd-user", "etcd-role"),
    "panel": ("", "panel"),
    "command-line": ("",),
    "all": tuple(NOUN_TITLES),
}
# The first page fits a terminal of 80 by 24: the first noun gets three lines, the next
# ones a line each, and the rest half a line.
_WIDE_NOUNS = 7
# Where not all verbs fit, these are left out first, since they are easy to guess.
_COMMON_VERBS = ("show", "set", "delete", "remove", "list")
_EVERYDAY = "run stop status login logs diagnose etcdctl"
_EXAMPLE = "cluster restore shop --at TIME (--as NEW | --in-place --confirm shop)"


def render_help(program: str, args: list[str]) -> str:
    """Return the page that `args` ask for, or "" if they ask for none."""
    match list(map(normalize_word, args)):
        case [] | ["help" | "--help" | "-h"]:
            lines = _overview(program, get_translator())
        case ["help", topic] if topic in TOPICS:
            lines = _topic(program, TOPICS[topic], get_translator())
        case [noun] | [noun, "help" | "--help" | "-h"] if noun in NOUNS:
            lines = _topic(program, [noun], get_translator())
        case _:
            return ""
    return "\n".join([*lines, ""])


def _overview(program: str, translate: Callable[[str], str]) -> list[str]:
    nouns = list(NOUNS)
    wide = _WIDE_NOUNS - (len(nouns) - _WIDE_NOUNS) % 2  # the others come in pairs
    cells = [_list_verbs(noun, 40) for noun in nouns[wide:]]
    usage = translate(_("NOUN VERB [CLUSTER] [ARGUMENTS]"))
    return [
        f"etcdpanel {__version__}: " + translate(_("create and manage etcd clusters")),
        f"{program} {usage} [--dry-run] [--wait] [--json]",
        f"{program} {_EXAMPLE}",
        translate(_("Most nouns also have: %s")) % "list show set delete|remove",
        _list_verbs(nouns[0], 80, lines=3),
        *(_list_verbs(noun, 80) for noun in nouns[1:wide]),
        *(f"{cells[at]:<40}{cells[at + 1]}" for at in range(0, len(cells), 2)),
        translate(_("Also: %s. More: help NOUN, help all")) % _EVERYDAY,
        translate(_("Home of this panel: %s")) % from_environment().path,
    ]


def _list_verbs(noun: str, width: int, lines: int = 1) -> str:
    verbs = " ".join(NOUNS[noun])
    if lines == 1 and len(verbs) > width - 15:
        verbs = " ".join(verb for verb in NOUNS[noun] if verb not in _COMMON_VERBS)
    return textwrap.fill(
        verbs,
        width,
        initial_indent=f"  {noun:<13}",
        subsequent_indent=" " * 15,
        max_lines=lines,
        placeholder=" …",
        break_on_hyphens=False,
    )


def _topic(
    program: str, nouns: Collection[str], translate: Callable[[str], str]
) -> list[str]:
    lines = []
    for noun in nouns:
        summaries = list_commands(noun)
        if len(nouns) == 1:
            summaries = {name.split()[-1]: text for name, text in summaries.items()}
        width = max(map(len, summaries)) + 2
        rows = (f"  {name:<{width}}{translate(s)}" for name, s in summaries.items())
        lines += [translate(NOUN_TITLES[noun]), *rows, ""]
    command = f"{noun} VERB" if noun and len(nouns) == 1 else "COMMAND"
    lines.append(
        translate(_("Options and examples: %s")) % f"{program} {command} --help"
    )
    if "" in nouns:
        lines.append(
            translate(_("Django's own commands: %s")) % f"{program} help --all"
        )
    if "panel" in nouns:  # /help/ is gone when the panel has to be restored
        lines.append(translate(_("The manual, as Markdown: %s")) % MANUAL)
    return lines


def list_commands(noun: str) -> dict[str, str]:
    """Return the summaries of a noun's commands, or with "" of those without one."""
    if not noun:
        modules = {name: _read_summary(name) for name in TOP_LEVEL}
        return PANEL_COMMANDS | modules | OWN_COMMANDS
    return {
        f"{noun} {word}": verb.summary or _read_summary(verb.module)
        for word, verb in NOUNS[noun].items()
    }


def _read_summary(module: str) -> str:
    # Imported here: the launcher also imports this module, and must stay small.
    from clusters.core.members.cluster_actions import ACTION_BY_COMMAND

    if action := ACTION_BY_COMMAND.get(module):
        return str(action.summary)
    path = CLUSTERS_DIR / f"management/commands/{module}.py"
    return parse_summary(path.read_text(encoding="utf-8"))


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
