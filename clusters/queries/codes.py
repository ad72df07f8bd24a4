"""Translate the codes of kinds and states. English shows them unchanged."""

from django.utils.translation import gettext, gettext_noop

from clusters.core.operations.kinds import OPERATIONS

_CODES = frozenset(
    (
        *OPERATIONS,
        # States of operations, steps and checks
        gettext_noop("queued"),
        gettext_noop("running"),
        gettext_noop("succeeded"),
        gettext_noop("failed"),
        gettext_noop("rejected"),
        gettext_noop("cancelled"),
        gettext_noop("needs_operator"),
        gettext_noop("errored"),
        gettext_noop("paused"),
        gettext_noop("incomplete"),
        gettext_noop("done"),
        # Observed states of members, clusters and hosts
        gettext_noop("started"),
        gettext_noop("hung"),
        gettext_noop("damaged"),
        gettext_noop("removed"),
        gettext_noop("unstarted"),
        gettext_noop("stopped"),
        gettext_noop("killed"),
        gettext_noop("not_serving"),
        gettext_noop("joining"),
        gettext_noop("not_reachable"),
        gettext_noop("managed"),
        gettext_noop("external"),
        gettext_noop("unreachable"),
        gettext_noop("crash_loop"),
        gettext_noop("lost"),
        gettext_noop("unknown"),
        gettext_noop("healthy"),
        gettext_noop("degraded"),
        gettext_noop("no_writes"),
        gettext_noop("split"),
        gettext_noop("no_quorum"),
        gettext_noop("creating"),
        gettext_noop("deleting"),
        gettext_noop("usable"),
        gettext_noop("unusable"),
        # Member roles and host kinds
        gettext_noop("voter"),
        gettext_noop("learner"),
        gettext_noop("proxy"),
        gettext_noop("process"),
        gettext_noop("docker"),
        gettext_noop("systemd"),
        gettext_noop("memory"),
        # Discovery tokens
        gettext_noop("asked"),
        gettext_noop("fresh"),
        gettext_noop("in_use"),
        gettext_noop("used"),
        gettext_noop("burnt"),
        gettext_noop("refused"),
        gettext_noop("expired"),
        # Interfaces
        gettext_noop("form"),
        gettext_noop("admin"),
        gettext_noop("rest"),
        gettext_noop("command"),
        gettext_noop("panel"),
        # Errors in place of a member's response
        gettext_noop("connection refused"),
        gettext_noop("no route to host"),
        gettext_noop("deadline exceeded"),
        gettext_noop("unavailable"),
        gettext_noop("no leader"),
        gettext_noop("no SSH connection"),
        gettext_noop("SSH forwarding is disabled"),
        # Units
        gettext_noop("bytes"),
        # Findings of a check
        gettext_noop("pass"),
        gettext_noop("note"),
        gettext_noop("warn"),
        gettext_noop("block"),
    )
)


def translate_code(code: str) -> str:
    """Translate a known code; return anything else unchanged."""
    return gettext(code) if code in _CODES else code


def format_kind(kind: str) -> str:
    """Translate an operation's kind, using the current name of a renamed one."""
    renamed = {
        "prove": gettext("verify"),
        "align": gettext("sync"),
        "rename": gettext("rename keys"),
        "copy keys": gettext("copy keys"),
        "hand-over": gettext("hand-over"),
        "patch downgrade": gettext("patch downgrade"),
    }
    return renamed.get(kind) or translate_code(kind)


def translate_unit(name: str) -> str:
    """Translate a unit, keeping its leading space."""
    return name.replace(name.strip(), translate_code(name.strip()))


def format_actor(name: str) -> str:
    """Return a user name, or the translated "(interface)" if there was no user."""
    if not name.startswith("("):
        return name
    return gettext("({interface})").replace("{interface}", translate_code(name[1:-1]))


def translate_codes(codes: str) -> str:
    """Translate a comma-separated list of codes."""
    return gettext(", ").join(translate_code(code) for code in codes.split(", "))
