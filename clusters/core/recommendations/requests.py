"""The REST request, command line and sentence for each recommended action."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from clusters.core.cluster_finding import Remedy
from clusters.core.etcd.option_input import option_value
from clusters.core.members.cluster_actions import ACTION_BY_COMMAND
from clusters.core.members.replacement import MEMBER_NOT_LOST
from clusters.core.recommendations.action import (
    ActionKind,
    ClusterSituation,
    GuardResult,
    HostTrouble,
    PanelRequest,
    RecommendedAction,
)
from clusters.core.text import NOTHING, Text, join_sentences, say

_CLUSTER, _MEMBER = "/clusters/{name}/", "/clusters/{name}/members/{member}/"
# The method, path and command of panel actions.
_REQUESTS: Mapping[ActionKind, tuple[str, str, str]] = {
    ActionKind.RESUME: ("PATCH", _CLUSTER, "cluster set {name} --repair on"),
    ActionKind.RETRY: ("POST", "/operations/{id}/retry/", "operation retry {id}"),
    ActionKind.ACCEPT: ("POST", f"{_CLUSTER}accept-id/", "cluster accept-id {name}"),
    ActionKind.ADOPT: ("POST", f"{_CLUSTER}adopt/", "member adopt {name}"),
    ActionKind.DELETE: (
        "DELETE",
        _CLUSTER + "?confirm={name}",
        "cluster delete {name}",
    ),
    ActionKind.REMOVE: ("DELETE", _MEMBER, "member remove {name} {member}"),
    ActionKind.RECOVER: ("POST", f"{_CLUSTER}recover/", "cluster recover {name}"),
}
# The `ClusterAction` that declares the path of the others, and their command.
_COMMANDS = {
    ActionKind.REPLACE: ("replace_member", "member replace {name} {member}"),
    ActionKind.START: ("start_member", "member start {name} {member}"),
    ActionKind.RESTART: ("restart_member", "member restart {name} {member}"),
    ActionKind.REPLACE_CA: ("rotate_ca", "certificate rotate-ca {name} --at-once"),
    ActionKind.CLEAR_ALARMS: ("clear_alarms", "cluster clear-alarms {name}"),
}
PANEL_ACTIONS = {*_REQUESTS, *_COMMANDS, ActionKind.FREE_SPACE, ActionKind.RAISE_QUOTA}


def build_request(
    kind: ActionKind,
    action: RecommendedAction,
    situation: ClusterSituation,
    checked: GuardResult,
) -> PanelRequest:
    """Return the request for a recommendation's offer or fallback."""
    method, path, command = _route(kind, action)
    values = {
        "name": situation.spec.name,
        "member": action.member,
        "id": situation.operation,
    }
    path, command = path.format(**values), command.format(**values)
    body = _arguments(kind, action)
    if kind == ActionKind.ACCEPT and situation.found_id:
        body["cluster_id"] = situation.found_id
        command += f" --cluster-id {situation.found_id}"
    if checked.host:
        body["host"] = checked.host
        command += f" --host {checked.host}"
    if checked.problems:
        body["accept"] = list(dict.fromkeys(p.code for p in checked.problems))
    if MEMBER_NOT_LOST in body.get("accept", ()):  # the advice itself says when
        command += f" --accept {MEMBER_NOT_LOST}"
    if checked.confirm:
        body["confirm"] = checked.confirm
    if kind == ActionKind.REMOVE:  # a DELETE has no body
        query = f"confirm={checked.confirm}&accept={','.join(body.get('accept', ()))}"
        path, body = f"{path}?{query}", {}
    return replace(_request(method, path, command, **body), warnings=checked.problems)


def _route(kind: ActionKind, action: RecommendedAction) -> tuple[str, str, str]:
    if remedy := action.remedy:
        name, command = remedy.kind.value, remedy.commands[0].removeprefix("etcdpanel ")
    elif kind == ActionKind.RESTART and not action.member:
        name, command = "restart_cluster", "cluster restart {name}"
    elif kind == ActionKind.START and not action.member:
        name, command = "start_cluster", "cluster start {name}"
    elif kind in _COMMANDS:
        name, command = _COMMANDS[kind]
    else:
        return _REQUESTS[kind]
    declared = ACTION_BY_COMMAND[name]
    return "POST", _CLUSTER + declared.path.replace("<str:member>", "{member}"), command


def remedy_arguments(remedy: Remedy) -> dict[str, Any]:
    """Return the fields of the change request that applies a remedy."""
    options = {name: option_value(name, text) for name, text in remedy.options.items()}
    return {"options": options} if options else dict.fromkeys(remedy.flags, True)


def _arguments(kind: ActionKind, action: RecommendedAction) -> dict[str, Any]:
    if action.remedy:
        return remedy_arguments(action.remedy)
    by_kind: Mapping[ActionKind, dict[str, Any]] = {
        ActionKind.RESUME: {"hands_off": False},
        ActionKind.REPLACE_CA: {"at_once": True},
    }
    return by_kind.get(kind, {})


def _request(method: str, path: str, command: str, **body: object) -> PanelRequest:
    command = f"etcdpanel {command}"
    return PanelRequest(method=method, path=path, body=body, command=command)


def build_cancel_request(operation: str) -> PanelRequest:
    command = f"operation cancel {operation}"
    return _request("POST", f"/operations/{operation}/cancel/", command)


def build_host_request(host: str, trouble: HostTrouble) -> PanelRequest | None:
    """Return the request that accepts a reinstalled machine, if the host needs it."""
    path, command = f"/hosts/{host}/", f"host set {host}"
    if key := trouble.new_key:
        return _request("PATCH", path, f"{command} --host-key {key}", host_key=key)
    if trouble.code == "engine_changed":
        return _request("POST", f"{path}accept-engine/", f"{command} --accept-engine")
    return None


def describe_fallback(action: RecommendedAction) -> Text:
    """Return the words that introduce the fallback's command."""
    if action.offer == ActionKind.HOSTS:
        return say("If the host is gone for good:")
    return say("After that:")


def describe_action(action: RecommendedAction) -> Text:
    """Return the step and its commands as sentences, for alerts and refusals."""
    words, fallback = action.words, action.fallback_request
    command = "; ".join(action.commands)
    if action.request is not None and action.offer != ActionKind.HOSTS:
        command = action.request.command
    if command:
        first = say("{action} ({command}).", action=words, command=command)
    else:
        first = join_sentences(say("{action}.", action=words), action.does)
    if action.commands and action.host:
        first = join_sentences(first, action.does)  # names the host
    if action.request is not None and action.offer == ActionKind.HOSTS:
        then = say("After that: {command}.", command=action.request.command)
        first = join_sentences(first, then)
    last = NOTHING
    if fallback is not None:
        introduction = describe_fallback(action)
        last = say("{first} {second}", first=introduction, second=fallback.command)
    return join_sentences(first, last)
