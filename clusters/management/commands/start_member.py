"""The `start-member` command, built from its declared action."""

from clusters.management.changing import action_command

Command = action_command(__name__)
