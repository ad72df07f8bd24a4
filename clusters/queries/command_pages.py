"""The page that does what a command does, for the links in messages and findings."""

from collections.abc import Mapping
from typing import NamedTuple

from clusters.core.command_lookup import get_module
from clusters.core.members.cluster_actions import ACTION_BY_COMMAND
from clusters.core.text import Text, say


class CommandPage(NamedTuple):
    """A route, and the label of a link to it."""

    url_name: str
    label: Text


_CLUSTER = CommandPage("cluster", say("Open the cluster"))
_SECURITY = CommandPage("cluster_security", say("Open the Security tab"))
_BACKUPS = CommandPage("cluster_backups", say("Open the Backups tab"))
_DESTINATIONS = CommandPage("places", say("Open the destinations"))
_SNAPSHOTS = CommandPage("snapshots", say("Show snapshots"))
_MIGRATION = CommandPage("cluster_migration", say("Open the migration"))
_RESTORE = CommandPage("cluster_restore", say("Restore…"))
# Those that change nothing.
FOR_VIEWERS = (_CLUSTER, _SECURITY, _BACKUPS, _DESTINATIONS, _SNAPSHOTS)
_BY_COMMAND = {
    "application add": CommandPage("application_add", say("Add an application")),
    "auth set-credentials": CommandPage("cluster_login", say("etcd credentials…")),
    "certificate issue": CommandPage(
        "certificate_issue", say("Issue a client certificate")
    ),
    "certificate revoke": _SECURITY,
    "cluster accept-id": _CLUSTER,
    "cluster accept-size": _CLUSTER,
    "cluster clone": CommandPage("cluster_clone", say("Clone…")),
    "cluster connect": CommandPage("cluster_connect", say("Add an existing cluster")),
    "cluster create": CommandPage("cluster_create", say("Create cluster")),
    "cluster delete": CommandPage("cluster_delete", say("Delete…")),
    "cluster disconnect": CommandPage("cluster_disconnect", say("Disconnect…")),
    "cluster export": CommandPage("cluster_settings", say("Open the Settings tab")),
    "cluster repair-commands": CommandPage(
        "cluster_repair_commands", say("Repair commands")
    ),
    "cluster restore": _RESTORE,
    "cluster restore-commands": _SNAPSHOTS,
    "cluster show": _CLUSTER,
    "cluster take-over": CommandPage("take_over_cluster", say("Take over…")),
    "cluster unprotect": CommandPage("cluster_settings", say("Open the Settings tab")),
    "destination approve": _DESTINATIONS,
    "etcd-role grant-permission": CommandPage("cluster_auth", say("Users and roles")),
    "etcd-user add": CommandPage("add_etcd_user", say("Add an etcd user")),
    "etcd-user grant-role": _SECURITY,
    "host set": CommandPage("host", say("Open the host")),
    "key allow-writes": CommandPage("cluster_settings", say("Open the Settings tab")),
    "key copy": CommandPage("cluster_keys", say("Open the Keys tab")),
    "key restore": _RESTORE,
    "maintenance allow": CommandPage("cluster_settings", say("Open the Settings tab")),
    "member adopt": _CLUSTER,
    "migration prepare": _MIGRATION,
    "migration resolve-late-write": _MIGRATION,
    "panel take-over": CommandPage("takeover", say("Take over…")),
    "rollout cancel": CommandPage("rollouts", say("Rollouts")),
    "snapshot compare": _SNAPSHOTS,
    "snapshot download": _SNAPSHOTS,
    "snapshot list": _SNAPSHOTS,
    "snapshot set-schedule": CommandPage("snapshot_schedule", say("Change schedule…")),
    "snapshot upload": CommandPage("snapshot_upload", say("Upload a snapshot")),
    "tls finish": _SECURITY,
}
# By the command's module, which is also the kind of a remedy.
_BY_MODULE: Mapping[str, CommandPage] = {
    **{n: CommandPage(one.url_name, one.label) for n, one in ACTION_BY_COMMAND.items()},
    "add_destination": CommandPage("place_new", say("Add a destination…")),
    "analyze_cluster": CommandPage("cluster_keys_space", say("What fills it?")),
    "change_connection": CommandPage(
        "cluster_connection", say("Change the connection…")
    ),
    "drill_cluster": _BACKUPS,
    "enable_auth": _SECURITY,
    "finish_tls": _SECURITY,
    "list_certificates": _SECURITY,
    "list_destinations": _DESTINATIONS,
    "list_leases": CommandPage("cluster_keys_leases", say("Show all leases")),
    "repair_destination": CommandPage("place_repair", say("Copy the files again…")),
    "show_certificates": _SECURITY,
    "snapshot_cluster": _BACKUPS,
    "verify_snapshot": _BACKUPS,
}


def find_page(command: str) -> CommandPage | None:
    """Return the page of a command, given as `NOUN VERB` or by its module."""
    return _BY_COMMAND.get(command) or _BY_MODULE.get(get_module(command))
