"""The `start-cluster` command, built from its declared action."""

from clusters.management.member_changes import action_command

Command = action_command(__name__)
