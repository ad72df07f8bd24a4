"""Other tools' names for flags, which `NOUN VERB` commands accept but never show."""

from collections.abc import Collection

# The remote client lets a command write only to a path that follows one of these.
OUTPUT_FLAGS = ("--to", "--output", "--out", "-o", "--output-dir", "--out-dir", "--dir")
# A synonym stands for the first of these flags that the command has. It must mean the
# same in every such command; where it does not, name the module instead.
_SYNONYMS = {
    "--file": "-f",
    "--to": " ".join(OUTPUT_FLAGS),
    "--size": "--members --nodes --replicas",
    "--version": "--etcd-version --to-version",
    "--duration": "--for",
    "--hold": "--for",
    "--comment": "--reason --note --message",
    "--min-severity": "--severity",
    "--every": "--interval",
    "--time": "--window --hours",
    "--time-zone": "--tz",
    "--at": "--time --at-time --to-time",
    "--as": "--new-name",
    "--rename": "--new-name",
    "--new-prefix": "--to-prefix --dest-prefix",
    "--prefix": "--from-prefix",
    "--compare-with": "--compare",
    "--data-folder": "--data-dir",
    "--jump-host": "--jump --proxy-jump",
    "--private-key-file": "--identity-file --ssh-key",
    "--ca-file": "--cacert",
    "--cert-file": "--cert",
    "--cacert": "--ca-file --ca",
    "--cert": "--cert-file",
    "--access-key": "--access-key-id",
    "--secret-key-file": "--secret-access-key-file --secret-file --account-key-file "
    "--sas-token-file --connection-string-file",
    "--storage-account": "--account --account-name",
    "--machine-identity": "--managed-identity",
    "--endpoint": "--endpoint-url",
    "--observe": "--soak",
    "--in-window": "--in-maintenance-window --maintenance-window",
    "--server-name": "--san",
    "--ca-certificate": "--ca-cert",
    "--state": "--status",
    "--user": "--username --ssh-user",
    "--follow": "--watch --wait",
}
_OUTPUT_FILE = {"--file": "--output --out -o --to"}
_MODULE_SYNONYMS = {
    **dict.fromkeys(("save_snapshot", "export_keys", "backup_panel"), _OUTPUT_FILE),
    "connect_cluster": {"--key": "--key-file", "--cluster": "--name"},
    "add_member": {"--member": "--name"},
    "issue_certificate": {"--client": "--name"},
    "change_connection": {"--key": "--key-file"},
    "resize_cluster": {"--size": "--to"},
    "upgrade_cluster": {"--version": "--to"},
    "upgrade_clusters": {"--version": "--to"},
    "downgrade_cluster": {"--version": "--to"},
    "move_member": {"--host": "--to"},
    "move_leader": {"--member": "--to"},
    "restore_cluster": {"--as": "--name", "--at-revision": "--revision"},
    "restore_panel": {"--source": "--from --file"},
    "copy_keys": {"--target": "--to"},
    "add_host": {"--address": "--ssh"},
    "create_api_token": {"--days": "--expires --expires-in"},
    "list_audit": {"--target": "--key"},
}


def find_flag(typed: str, known: Collection[str], module: str) -> str:
    """Return the flag for a synonym, or for a plural or other hyphens; else ""."""
    if typed in known:
        return typed
    rows = (
        *((flag, flag) for flag in known),
        *_MODULE_SYNONYMS.get(module, {}).items(),
        *_SYNONYMS.items(),
    )
    matching = (
        flag for flag, names in rows if _stem(typed) in map(_stem, names.split())
    )
    return next((flag for flag in matching if flag in known), "")


def _stem(flag: str) -> str:
    return flag[:2] + flag[2:].lower().replace("-", "").replace("_", "").removesuffix(
        "s"
    )
