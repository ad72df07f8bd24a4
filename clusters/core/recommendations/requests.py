"""The REST request, command line and sentence for each recommended action."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from clusters.core.alerts.conditions import join_sentences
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
from clusters.core.text import NOTHING, Text, say

_CLUSTER, _MEMBER = "/clusters/{name}/", "/clusters/{name}/members/{member}/"
# The method, path and command of each panel action.
_REQUESTS: Mapping[ActionKind, tuple[str, str, str]] = {
    ActionKind.RESUME: ("PATCH", _CLUSTER, "change-cluster {name} --repair on"),
    ActionKind.RETRY: ("POST", "/operations/{id}/retry/", "retry-operation {id}"),
    ActionKind.ACCEPT: ("POST", f"{_CLUSTER}accept-id/", "accept-cluster-id {name}"),
    ActionKind.ADOPT: ("POST", f"{_CLUSTER}adopt/", "adopt-members {name}"),
    ActionKind.DELETE: (
        "DELETE",
        _CLUSTER + "?confirm={name}",
        "delete-cluster {name}",
    ),
    ActionKind.REPLACE: (
        "POST",
        f"{_MEMBER}replace/",
        "replace-member {name} {member}",
    ),
    ActionKind.REMOVE: ("DELETE", _MEMBER, "remove-member {name} {member}"),
    ActionKind.RECOVER: ("POST", f"{_CLUSTER}recover/", "recover-cluster {name}"),
    ActionKind.START: ("POST", f"{_MEMBER}start/", "start-member {name} {member}"),
    ActionKind.RESTART: (
        "POST",
        f"{_MEMBER}restart/",
        "restart-member {name} {member}",
    ),
    ActionKind.REPLACE_CA: (
        "POST",
        f"{_CLUSTER}rotate-ca/",
        "rotate-ca {name} --at-once",
    ),
    ActionKind.CLEAR_ALARMS: (
        "POST",
        f"{_CLUSTER}clear-alarms/",
        "clear-alarms {name}",
    ),
}
_RESTART_CLUSTER = ("POST", f"{_CLUSTER}restart/", "restart-cluster {name}")
PANEL_ACTIONS = frozenset({*_REQUESTS, ActionKind.FREE_SPACE, ActionKind.RAISE_QUOTA})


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
    request = PanelRequest(
        method=method,
        path=path,
        body=body,
        command=f"etcdpanel {command}",
        warnings=checked.problems,
    )
    if kind == ActionKind.REMOVE:  # a DELETE has no body
        query = f"confirm={checked.confirm}&accept={','.join(body.get('accept', ()))}"
        return replace(request, path=f"{path}?{query}", body={})
    return request


def _route(kind: ActionKind, action: RecommendedAction) -> tuple[str, str, str]:
    if remedy := action.remedy:
        command = remedy.commands[0].removeprefix("etcdpanel ")
        return "POST", _CLUSTER + ACTION_BY_COMMAND[remedy.kind].path, command
    is_for_cluster = kind == ActionKind.RESTART and not action.member
    return _RESTART_CLUSTER if is_for_cluster else _REQUESTS[kind]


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


def build_cancel_request(operation: str) -> PanelRequest:
    return PanelRequest(
        method="POST",
        path=f"/operations/{operation}/cancel/",
        body={},
        command=f"etcdpanel cancel-operation {operation}",
    )


def build_host_request(host: str, trouble: HostTrouble) -> PanelRequest | None:
    """Return the request that accepts a reinstalled machine, if the host needs it."""
    if trouble.new_key:
        return PanelRequest(
            method="PATCH",
            path=f"/hosts/{host}/",
            body={"host_key": trouble.new_key},
            command=f"etcdpanel change-host {host} --host-key {trouble.new_key}",
        )
    if trouble.code == "engine_changed":
        return PanelRequest(
            method="POST",
            path=f"/hosts/{host}/accept-engine/",
            body={},
            command=f"etcdpanel change-host {host} --accept-engine",
        )
    return None


def describe_fallback(action: RecommendedAction) -> Text:
    """Return the words that introduce the fallback's command."""
    if action.offer == ActionKind.HOSTS:
        return say("If the host is gone for good:")
    return say("After that:")


def describe_action(action: RecommendedAction) -> Text:
    """Return the step and its commands as sentences, for alerts and refusals."""
    words, fallback = action.words, action.fallback_request
    if action.request is not None and action.offer != ActionKind.HOSTS:
        first = say(
            "{action} ({command}).", action=words, command=action.request.command
        )
    elif action.commands:
        command = "; ".join(action.commands)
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
