"""The table of `etcdpanel NOUN VERB` commands, and the modules that implement them.

A module's own name is its old spelling, which keeps working. Every command loads this
table before Django, so it imports nothing.
"""

from typing import NamedTuple


def _(message: str) -> str:
    """Mark a message for translation."""
    return message


class Verb(NamedTuple):
    """A module in `management/commands`, and how the verb changes its arguments.

    Fields that name several arguments separate them with spaces.
    """

    module: str
    # The module's flag or choice that the verb stands for
    implies: str = ""
    # These two default to the module's.
    summary: str = ""
    examples: tuple[str, ...] = ()
    # The flags to keep beside `--json`; None keeps all.
    only: str | None = None
    without: str = ""
    requires: str = ""
    # The flags that become the first and the last positional argument, with its name
    first: str = ""
    last: str = ""


_CLUSTER = "--cluster CLUSTER"
_TARGET = "--to TARGET"
_FOLDER = "--to FOLDER"
_OWN_CA = "--ca-certificate --ca-key"
_ID = ("1f3a9c2e",)
_SHOP = ("shop",)


def _switch(module: str, flag: str, summary: str, example: str) -> Verb:
    """Return a verb that changes one setting of a command that can change many."""
    return Verb(module, flag, summary, (example,), only="--accept")


# `etcdpanel help` shows as many of a noun's first verbs as fit.
NOUNS: dict[str, dict[str, Verb]] = {
    "cluster": {
        "list": Verb("list_clusters"),
        "show": Verb("show_cluster"),
        "create": Verb("create_cluster"),
        "delete": Verb("delete_cluster"),
        "connect": Verb("connect_cluster"),
        "disconnect": Verb("disconnect_cluster"),
        "resize": Verb("resize_cluster"),
        "spread": Verb("spread_cluster"),
        "restart": Verb("restart_cluster"),
        "stop": Verb("stop_cluster"),
        "start": Verb("start_cluster"),
        "upgrade": Verb("upgrade_cluster"),
        "clone": Verb("clone_cluster"),
        "restore": Verb("restore_cluster"),
        "undo-restore": Verb("undo_restore"),
        "recover": Verb("recover_cluster"),
        "check": Verb("show_checkup"),
        "drill": Verb("drill_cluster"),
        "list-drills": Verb("list_drills", first=_CLUSTER),
        "analyze": Verb("analyze_cluster"),
        "compact": Verb("compact_cluster"),
        "defrag": Verb("defragment_cluster"),
        "fix-space": Verb("fix_space"),
        "import": Verb("import_cluster", first="--name NAME"),
        "export": Verb("export_cluster", last=_FOLDER),
        "restore-commands": Verb("show_restore_commands"),
        "repair-commands": Verb("show_repair_commands"),
        "take-over": Verb("take_over_cluster"),
        "free-space": Verb("free_space"),
        "clear-alarms": Verb("clear_alarms"),
        "set": Verb("change_cluster"),
        "set-connection": Verb("change_connection"),
        "set-bind-address": Verb("set_bind_address"),
        "downgrade": Verb("downgrade_cluster"),
        "dismiss": Verb("dismiss_checkup"),
        "undismiss": Verb(
            "dismiss_checkup", "--restore", _("Show a dismissed check-up item again.")
        ),
        "accept-id": Verb("accept_cluster_id"),
        "accept-size": Verb("accept_cluster_size"),
        "protect": Verb("protect_cluster", without="--off"),
        "unprotect": Verb(
            "protect_cluster", "--off", _("Remove a cluster's protection."), _SHOP
        ),
    },
    "member": {
        "list": Verb("list_members"),
        "add": Verb("add_member"),
        "remove": Verb("remove_member"),
        "replace": Verb("replace_member"),
        "move": Verb("move_member"),
        "start": Verb("start_member"),
        "stop": Verb("stop_member"),
        "restart": Verb("restart_member"),
        "move-leader": Verb("move_leader"),
        "sync": Verb("sync_members"),
        "adopt": Verb("adopt_members"),
    },
    "snapshot": {
        "list": Verb("list_snapshots", first=_CLUSTER),
        "save": Verb("snapshot_cluster"),
        "download": Verb("save_snapshot", "", _("Write a stored snapshot to a file.")),
        "upload": Verb("upload_snapshot", first="--name CLUSTER"),
        "verify": Verb("verify_snapshot"),
        "pin": Verb("pin_snapshot"),
        "unpin": Verb("pin_snapshot", "--off", _("Let retention delete a snapshot.")),
        "delete": Verb("delete_snapshot"),
        "set-schedule": Verb(
            "schedule_snapshots",
            summary=_("Set the schedule, retention and continuous backup."),
            examples=("shop --every 1h --daily 14", "shop --continuous"),
        ),
        "show-schedule": Verb(
            "schedule_snapshots",
            summary=_("Show the schedule, retention and continuous backup."),
            examples=_SHOP,
            only="",
        ),
        "show": Verb("show_snapshot"),
        "compare": Verb("compare_snapshot"),
        "adopt-folder": Verb("adopt_snapshot_folder"),
    },
    "key": {
        "export": Verb("export_keys"),
        "import": Verb("import_keys"),
        "copy": Verb(
            "copy_keys",
            summary=_("Copy keys within a cluster, or into another one."),
            last="--cluster TARGET",
        ),
        "rename": Verb(
            "copy_keys", "--rename", _("Rename a key or prefix."), without="--cluster"
        ),
        "restore": Verb("restore_keys"),
        "allow-writes": Verb("allow_key_writes"),
        "deny-writes": Verb(
            "allow_key_writes",
            "--withdraw",
            _("Stop allowing key writes to an external cluster."),
        ),
    },
    "migration": {
        "prepare": Verb(
            "migrate_cluster",
            "--prepare",
            _("Step 1: create the target with the source's settings."),
            without="--confirm --client-ports --dry-run",
            last=_TARGET,
        ),
        "rehearse": Verb(
            "migrate_cluster",
            "--rehearse",
            _("Step 2: verify a copy, and predict the write pause."),
            only="--wait --timeout --accept",
            last=_TARGET,
        ),
        "cut-over": Verb(
            "migrate_cluster",
            summary=_("Step 3: replace the target's data with the source's."),
            without="--host --version --bind-address",
            last=_TARGET,
        ),
        "show": Verb("show_migration"),
        "end": Verb("end_migration"),
        "copy-late-writes": Verb("copy_late_writes"),
        "resolve-late-write": Verb("resolve_late_write"),
    },
    "alert": {
        "list": Verb("list_alerts", first=_CLUSTER),
        "silence": Verb("silence_alerts", first=_CLUSTER),
        "unsilence": Verb("expire_silence"),
        "list-silences": Verb("list_silences", first=_CLUSTER),
        "list-rules": Verb("list_alert_rules"),
        "set-rule": Verb("set_alert_rule"),
        "enable-rule": _switch(
            "set_alert_rule", "--enable", _("Enable an alert rule."), "member_down"
        ),
        "disable-rule": _switch(
            "set_alert_rule", "--disable", _("Disable an alert rule."), "member_down"
        ),
        "reset-rule": _switch(
            "set_alert_rule",
            "--reset",
            _("Restore the default settings of an alert rule."),
            "member_down",
        ),
        "show-heartbeat": Verb("show_heartbeat"),
        "set-heartbeat": Verb("set_heartbeat"),
        "remove-heartbeat": Verb("remove_heartbeat"),
    },
    "certificate": {
        "list": Verb("list_certificates"),
        "show": Verb("show_certificates"),
        "issue": Verb("issue_certificate", last=_FOLDER),
        "revoke": Verb("revoke_certificate"),
        "show-ca": Verb("show_ca"),
        "rotate-ca": Verb("rotate_ca"),
        "finish-rotation": Verb(
            "rotate_ca",
            "--finish",
            _("Stop trusting the old CAs, once clients use the new."),
            without=f"--at-once {_OWN_CA}",
        ),
        "undo-rotation": Verb(
            "rotate_ca",
            "--undo",
            _("Return to the old CAs before a rotation is finished."),
            _SHOP,
            without=f"--at-once {_OWN_CA}",
        ),
    },
    "host": {
        "list": Verb("list_hosts"),
        "show": Verb("show_host"),
        "add": Verb("add_host"),
        "set": Verb("change_host"),
        "remove": Verb("remove_host"),
        "drain": Verb("drain_host"),
        "undrain": Verb(
            "change_host",
            "--undrain",
            _("Let a drained host get new members again."),
            ("m1",),
            only="--no-wait --timeout",
        ),
        "show-ssh-key": Verb("show_ssh_key"),
        "replace-ssh-key": Verb("replace_ssh_key"),
    },
    "operation": {
        "list": Verb("list_operations", first=_CLUSTER),
        "show": Verb("show_operation"),
        "retry": Verb("retry_operation"),
        "pause": Verb("pause_operation"),
        "resume": Verb("resume_operation"),
        "cancel": Verb("cancel_operation"),
        "roll-back-member": Verb("roll_back_member"),
    },
    "option": {"list": Verb("list_options"), "set": Verb("set_options")},
    "maintenance": {
        "show": Verb(
            "set_maintenance_window",
            summary=_("Show the window in which automatic maintenance may start."),
            examples=("shop", "--default"),
            only="--default",
        ),
        "set": Verb(
            "set_maintenance_window",
            summary=_("Set the window in which automatic maintenance may start."),
            requires="--time",
        ),
        "allow": Verb("allow_maintenance"),
        "deny": Verb(
            "allow_maintenance",
            "--withdraw",
            _("Stop allowing maintenance of an external cluster."),
        ),
        "remove": Verb(
            "set_maintenance_window",
            "--remove",
            _("Remove a maintenance window."),
            only="--default",
        ),
        "enable-defrag": Verb("set_auto_defragment", "on"),
        "disable-defrag": _switch(
            "set_auto_defragment", "off", _("Stop defragmenting automatically."), "shop"
        ),
    },
    "tls": {
        "enable": Verb("enable_tls"),
        "finish": Verb(
            "enable_tls",
            "--finish",
            _("Close the plain ports, once all clients use TLS."),
            without=_OWN_CA,
        ),
        "undo": Verb(
            "enable_tls",
            "--undo",
            _("Return to plain connections before TLS is finished."),
            _SHOP,
            without=_OWN_CA,
        ),
    },
    "application": {"add": Verb("add_application", last="--prefix PREFIX")},
    "auth": {
        "show": Verb("show_auth"),
        "enable": Verb("enable_auth"),
        "set-credentials": Verb("set_credentials"),
        "disable": Verb("disable_auth"),
        "remove-credentials": _switch(
            "set_credentials",
            "--remove",
            _("Remove a cluster's etcd credentials from the panel."),
            "shop",
        ),
        "export-access": Verb("export_client_access"),
    },
    "etcd-user": {
        "list": Verb("list_etcd_users"),
        "add": Verb("add_etcd_user"),
        "grant-role": Verb(
            "change_etcd_user",
            summary=_("Grant roles to an etcd user."),
            examples=("shop app reader",),
            without="--revoke --set-password --password-file",
            requires="--grant",
            last="--grant ROLE",
        ),
        "revoke-role": Verb(
            "change_etcd_user",
            summary=_("Revoke roles from an etcd user."),
            examples=("shop app writer",),
            without="--grant --set-password --password-file",
            requires="--revoke",
            last="--revoke ROLE",
        ),
        "set": Verb("change_etcd_user"),
        "remove": Verb("remove_etcd_user"),
    },
    "etcd-role": {
        "add": Verb("add_etcd_role"),
        "grant-permission": Verb("grant_permission"),
        "revoke-permission": Verb("revoke_permission"),
        "list": Verb("list_etcd_roles"),
        "remove": Verb("remove_etcd_role"),
    },
    "destination": {
        "list": Verb("list_destinations"),
        "add": Verb("add_destination"),
        "set": Verb("change_destination"),
        "remove": Verb("remove_destination"),
        "repair": Verb("repair_destination"),
        "approve": Verb("approve_destination"),
        "unapprove": Verb(
            "approve_destination",
            "--withdraw",
            _("Stop copying CA keys to a destination, and delete them there."),
        ),
        "enable-drills": Verb("schedule_drills"),
        "disable-drills": Verb(
            "schedule_drills", "--off", _("Stop the weekly drills from a destination.")
        ),
    },
    "channel": {
        "list": Verb("list_channels"),
        "add": Verb("add_channel"),
        "test": Verb("test_channel"),
        "set": Verb("change_channel", "", _("Change a notification channel.")),
        "remove": Verb("remove_channel"),
        "enable": _switch(
            "change_channel", "--enable", _("Enable a notification channel."), "ops"
        ),
        "disable": _switch(
            "change_channel", "--disable", _("Disable a notification channel."), "ops"
        ),
        "list-deliveries": Verb("list_deliveries"),
        "replace-secret": Verb("replace_channel_secret"),
    },
    "rollout": {
        "list": Verb(
            "show_rollout",
            summary=_("List the latest applies and upgrades of many clusters."),
            examples=("", "shop"),
            without="rollout --wait --timeout",
            first=_CLUSTER,
        ),
        "show": Verb(
            "show_rollout",
            examples=("1f3a9c2e --wait",),
            without="--cluster",
            requires="rollout",
        ),
        "upgrade": Verb("upgrade_clusters"),
        "pause": Verb("control_rollout", "pause", _("Pause a rollout."), _ID),
        "resume": Verb("control_rollout", "resume", _("Resume a paused rollout."), _ID),
        "continue": Verb(
            "control_rollout", "continue", _("Retry the cluster that failed."), _ID
        ),
        "skip": Verb(
            "control_rollout", "skip", _("Continue after the cluster that failed."), _ID
        ),
        "cancel": Verb("control_rollout", "cancel", _("Cancel a rollout."), _ID),
    },
    "discovery": {
        "list": Verb("list_stores"),
        "create": Verb("create_store"),
        "delete": Verb("delete_store"),
        "list-tokens": Verb("list_discovery_tokens"),
        "create-token": Verb("create_discovery_token"),
    },
    "user": {
        "list": Verb("list_users"),
        "add": Verb("add_user"),
        "set": Verb("change_user", "", _("Change a user's role or name.")),
        "disable": _switch(
            "change_user",
            "--no-active",
            _("Refuse a user's logins, and end their sessions and API tokens."),
            "ann",
        ),
        "enable": _switch("change_user", "--active", _("Enable a user again."), "ann"),
        "show": Verb("show_user"),
        "delete": Verb("delete_user"),
        "reset-password": Verb("create_password_link"),
        "reset-second-factor": Verb("reset_second_factor"),
    },
    "token": {
        "list": Verb("list_api_tokens"),
        "create": Verb("create_api_token", first="--name NAME"),
        "revoke": Verb("revoke_api_token"),
        "confirm": Verb("confirm_api_tokens"),
    },
    "audit": {"list": Verb("list_audit", first=_CLUSTER)},
    "panel": {
        "backup": Verb("backup_panel"),
        "restore": Verb("restore_panel"),
        "take-over": Verb("take_over_panel"),
        "show-takeover": Verb("show_takeover"),
        "rotate-secret-key": Verb("rotate_secret_key"),
        "export-prometheus": Verb("export_prometheus", last=_FOLDER),
        "reconcile": Verb("reconcile"),
    },
}
# The modules whose commands have no noun
TOP_LEVEL = ("status", "diagnose", "repair", "logs", "apply", "whoami")
# Each stands for the other where a noun has only one of them.
VERB_ALIASES = {
    "ls": ("list",),
    "create": ("add", "save", "issue"),
    "add": ("create",),
    "delete": ("remove",),
    "remove": ("delete",),
    "rm": ("remove", "delete"),
    "defragment": ("defrag",),
    "diff": ("compare",),
    "cutover": ("cut-over",),
    "checkup": ("check",),
    "reset-2fa": ("reset-second-factor",),
}
# They mean the same in etcdctl.
COMMAND_ALIASES = {"snapshot restore": "cluster restore", "auth status": "auth show"}
# The flags that a verb spells differently than its module. It accepts both.
RENAMED_FLAGS = {
    "recover_cluster": {"--hosts": "--host"},
    "spread_cluster": {"--hosts": "--host"},
    "drain_host": {"--to": "--host"},
    "migrate_cluster": {"--client-ports": "--client-port"},
    "snapshot_cluster": {"--revision": "--at-revision"},
    "list_audit": {"--export": "--format"},
    "add_host": {"--certificate-file": "--cert-file"},
    "change_host": {"--certificate-file": "--cert-file"},
}
VERBS = {
    f"{noun} {word}": verb
    for noun, verbs in NOUNS.items()
    for word, verb in verbs.items()
}
