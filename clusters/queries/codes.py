"""Translate the codes of kinds, states and steps. English shows them unchanged."""

from django.utils.translation import gettext, gettext_noop

_CODES = frozenset(
    (
        # Kinds of operations
        gettext_noop("create"),
        gettext_noop("delete"),
        gettext_noop("repair"),
        gettext_noop("replace"),
        gettext_noop("clean_up"),
        gettext_noop("add"),
        gettext_noop("remove"),
        gettext_noop("resize"),
        gettext_noop("align"),
        gettext_noop("lead"),
        gettext_noop("stop"),
        gettext_noop("start"),
        gettext_noop("restart"),
        gettext_noop("configure"),
        gettext_noop("upgrade"),
        gettext_noop("downgrade"),
        gettext_noop("keep_options"),
        gettext_noop("prepare_downgrade"),
        gettext_noop("keep_version"),
        gettext_noop("compact"),
        gettext_noop("defragment"),
        gettext_noop("clear_alarms"),
        gettext_noop("free_space"),
        gettext_noop("snapshot"),
        gettext_noop("take_snapshot"),
        gettext_noop("prove"),
        gettext_noop("restore"),
        gettext_noop("copy_first"),
        gettext_noop("prove_snapshot"),
        gettext_noop("recover"),
        gettext_noop("prepare_restore"),
        gettext_noop("save_earlier_data"),
        gettext_noop("save_running_data"),
        gettext_noop("rescue_data"),
        gettext_noop("restore_data"),
        gettext_noop("keep_data"),
        gettext_noop("verify_writes"),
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
        gettext_noop("done"),
        # Kinds of steps
        gettext_noop("check_host"),
        gettext_noop("check_discovery"),
        gettext_noop("check_member"),
        gettext_noop("pull_image"),
        gettext_noop("create_network"),
        gettext_noop("join_network"),
        gettext_noop("prepare_ticket"),
        gettext_noop("attach_store"),
        gettext_noop("create_dns"),
        gettext_noop("start_dns"),
        gettext_noop("await_dns"),
        gettext_noop("create_volume"),
        gettext_noop("create_member"),
        gettext_noop("start_member"),
        gettext_noop("await_registration"),
        gettext_noop("await_health"),
        gettext_noop("check_change"),
        gettext_noop("move_leader"),
        gettext_noop("hand_over"),
        gettext_noop("stop_member"),
        gettext_noop("unset_restart_policy"),
        gettext_noop("remove_stranger"),
        gettext_noop("leave_cluster"),
        gettext_noop("join_cluster"),
        gettext_noop("promote_member"),
        gettext_noop("await_member"),
        gettext_noop("start_proxy"),
        gettext_noop("await_proxy"),
        gettext_noop("set_restart_policy"),
        gettext_noop("detach_store"),
        gettext_noop("remove_member"),
        gettext_noop("forget_member"),
        gettext_noop("remove_volume"),
        gettext_noop("remove_old_data"),
        gettext_noop("remove_dns"),
        gettext_noop("leave_network"),
        gettext_noop("remove_network"),
        gettext_noop("forget_cluster"),
        # Observed states of members, clusters and hosts
        gettext_noop("started"),
        gettext_noop("unstarted"),
        gettext_noop("unreachable"),
        gettext_noop("crash_loop"),
        gettext_noop("lost"),
        gettext_noop("unknown"),
        gettext_noop("healthy"),
        gettext_noop("degraded"),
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


def format_kind(kind: str, *, is_undo: bool = False) -> str:
    """Translate an operation's kind, using the current name of a renamed one."""
    if is_undo:
        return gettext("undo")
    renamed = {"prove": gettext("verify"), "align": gettext("sync")}
    return renamed.get(kind) or translate_code(kind)


def translate_step(key: str) -> str:
    """Translate a step key, which is its kind followed by its target."""
    kind, space, target = key.partition(" ")
    return f"{translate_code(kind)}{space}{target}"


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
