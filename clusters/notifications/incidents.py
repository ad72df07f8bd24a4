"""Open and close the incident that a message names, on each service that has incidents.

Left alone, Apprise derives the key from the title, or uses one key for all messages.
"""

from collections.abc import Callable
from typing import Any

import requests
from apprise import NotifyBase, NotifyType
from apprise.plugins.jira import JIRA_API_LOOKUP
from apprise.plugins.opsgenie import OPSGENIE_API_LOOKUP

from clusters.core.notifications.addresses import PAGERDUTY
from clusters.core.notifications.incident_services import BETTER_STACK, CLOSABLE
from clusters.core.notifications.message import ServiceMessage
from clusters.notifications import better_stack
from clusters.notifications.apprise_urls import load_plugin, service_of

_ALERT_APIS: dict[str, dict[str, str]] = {
    "Opsgenie": OPSGENIE_API_LOOKUP,
    "Jira": JIRA_API_LOOKUP,
}
_KEY_OPTIONS = {"SIGNL4": "external_id", "PagerTree": "thirdparty"}
# Apprise sends these services the same priority for every type of message.
_CRITICAL_OPTIONS = {
    **{name: {"priority": "P1"} for name in (*_ALERT_APIS, "Squadcast")},
    **{name: {"priority": "high"} for name in ("FireHydrant", "ilert")},
    "PagerTree": {"urgency": "critical"},
}


def closes_incident(message: ServiceMessage) -> bool:
    return message.type == NotifyType.SUCCESS


def names_no_incident(url: str, message: ServiceMessage) -> bool:
    """Return whether an earlier version queued this resolution without a key."""
    is_keyless = closes_incident(message) and not message.incident_key
    return is_keyless and service_of(url) in CLOSABLE


def load_for_incident(url: str, message: ServiceMessage) -> NotifyBase:
    """Return the plugin, set up for the message's incident."""
    service = service_of(url)
    defaults = {"click": message.link}
    if message.type == NotifyType.FAILURE:
        defaults |= _CRITICAL_OPTIONS.get(service, {})
    if service == PAGERDUTY:
        defaults |= {"source": message.subject or "etcdpanel", "component": "etcd"}
    plugin = load_plugin(url, defaults, **_options(service, message))
    if service == PAGERDUTY:  # the summary may be cut short
        plugin.details["message"] = message.text  # type: ignore[attr-defined]
    return plugin


def send_to_incident(
    url: str,
    plugin: NotifyBase,
    message: ServiceMessage,
    notify: Callable[[ServiceMessage], bool],
) -> bool:
    """Send the message with `notify`, or directly where the plugin cannot."""
    service, key = service_of(url), message.incident_key
    if service in _ALERT_APIS and closes_incident(message):
        return _close_by_alias(plugin, _ALERT_APIS[service], message)
    if service != BETTER_STACK or plugin.host:  # with a host, it collects logs
        return notify(message)
    if closes_incident(message):
        return better_stack.close_incident(plugin, key)
    return better_stack.open_incident(
        plugin,
        key,
        message.title,
        lambda name: notify(message._replace(title=name)),
        is_critical=message.type == NotifyType.FAILURE,
    )


def _options(service: str, message: ServiceMessage) -> dict[str, Any]:
    key = message.incident_key
    if service in _ALERT_APIS:
        # A request for each responder would be dropped as a duplicate of the first.
        return {"action": "new", "alias": key, "batch": True}
    if service == "Splunk On-Call":
        # Otherwise, the URL's action and mapping choose the incident's severity.
        action = {"action": "recovery"} if closes_incident(message) else {}
        return {"entity_id": key, **action}
    return {"action": "map", "status": None, _KEY_OPTIONS.get(service, "dedup"): key}


def _close_by_alias(plugin: Any, apis: dict[str, str], message: ServiceMessage) -> bool:
    """Close an alert. The plugin closes only those that the same process opened."""
    is_accepted, _ = plugin._fetch(  # noqa: SLF001
        requests.post,
        f"{apis[plugin.region_name]}/{message.incident_key}/close",
        {"source": plugin.app_desc, "note": message.text},
        {"identifierType": "alias"},
    )
    return bool(is_accepted)
