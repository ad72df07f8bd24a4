"""The old name of the `create-discovery-token` command."""

from clusters.management.old_names import renamed_command

Command = renamed_command(__name__)
