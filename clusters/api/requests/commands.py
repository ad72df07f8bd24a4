"""Request bodies of the remote command line."""

from rest_framework import serializers

from clusters.api.fields import (
    BoundedListField,
    StrictCharField,
    StrictIntegerField,
    StrictSerializer,
)
from clusters.api.requests.base import optional_flag, optional_text

MAX_ARGUMENTS = 1000
MAX_ARGUMENT_LENGTH = 131_072
MAX_COLUMNS = 10_000


class TerminalBody(StrictSerializer):
    """The client's terminal."""

    stdin_tty = optional_flag("Allows prompts.")
    stdout_tty = optional_flag("Allows progress bars.")
    stderr_tty = optional_flag("Allows color.")
    columns = StrictIntegerField(default=80, min_value=1, max_value=MAX_COLUMNS)
    locale = optional_text("Such as `zh_CN.UTF-8`.")


class RunCommandBody(StrictSerializer):
    """A command line."""

    protocol = StrictIntegerField(default=1, help_text="The version of the events.")
    program = serializers.ChoiceField(
        ("etcdpanel", "manage.py"),
        default="etcdpanel",
        help_text="The name to use in help and hints.",
    )
    command = StrictCharField(max_length=100, help_text="Such as `cluster list`.")
    arguments = BoundedListField(
        child=StrictCharField(max_length=MAX_ARGUMENT_LENGTH, allow_blank=True),
        max_length=MAX_ARGUMENTS,
        default=list,
    )
    terminal = TerminalBody(required=False)


class CommandInputBody(StrictSerializer):
    """A reply to a `request` event, or a change on the client's side."""

    input = serializers.ChoiceField(("reply", "interrupt", "output_closed"))
    id = StrictIntegerField(default=0, help_text="The ID of the request.")
    value = serializers.JSONField(default=None, allow_null=True)
    error = optional_text("Why the client could not do it.", max_length=5000)
