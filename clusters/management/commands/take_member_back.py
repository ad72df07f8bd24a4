"""The old name of the `roll-back-member` command."""

from clusters.management.old_names import renamed_command

Command = renamed_command(__name__)
