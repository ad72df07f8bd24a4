"""Request bodies and queries of the cluster actions."""

from typing import Any

from rest_framework import serializers

from clusters.api.fields import (
    MAX_LABEL_LENGTH,
    BoundedDictField,
    OptionInputField,
    OptionsField,
    StrictCharField,
    StrictIntegerField,
    StrictSerializer,
    body_fields,
)
from clusters.api.requests.base import (
    MAX_INTEGER,
    flag_parameter,
    optional_list,
    optional_text,
    text_parameter,
)
from clusters.core.hosts.container_settings import SETTINGS
from clusters.core.members.declaration import ClusterAction
from clusters.core.members.move_arguments import DRAIN_HOSTS, WAIT_FOR_CLIENTS
from clusters.models.operation import OperationKind

_GENERATION = (
    "The generation you last read. The request is refused if it has changed since."
)
# Actions may share a body, and the OpenAPI schema needs one class per name.
_BODIES: dict[str, type[StrictSerializer]] = {}


class _CheckedBody(StrictSerializer):
    """The checks of an action."""

    accept = optional_list("Codes of warnings to accept, such as member_not_lost.")
    generation = StrictIntegerField(required=False, min_value=0, help_text=_GENERATION)


class ReplaceBody(_CheckedBody):
    """How to replace a member."""

    host = optional_text(
        "Host of the new member. Default: the same host, or another one if that is "
        "unreachable or drained."
    )


class ActBody(_CheckedBody):
    """The confirmation of an action."""

    accept = optional_list("Codes of warnings to accept, such as breaks_quorum.")
    confirm = optional_text("The cluster's name, if you accept breaks_quorum.")


class ContainerBody(StrictSerializer):
    """Changes to the members' container settings. Null resets a setting."""

    image = StrictCharField(
        required=False,
        allow_null=True,
        help_text="Another image with the same etcd version, such as a mirror.",
    )
    memory = StrictCharField(
        required=False,
        allow_null=True,
        help_text="Memory limit of each member, such as 512m or 2g.",
    )
    cpus = StrictCharField(
        required=False,
        allow_null=True,
        help_text="CPU limit of each member, such as 0.5 or 2.",
    )
    labels = BoundedDictField(
        child=StrictCharField(
            max_length=MAX_LABEL_LENGTH, allow_blank=True, allow_null=True
        ),
        required=False,
        allow_null=True,
        help_text="Container labels. Omitted labels are kept; null removes a label.",
    )


def pop_container_settings(body: dict[str, Any]) -> dict[str, Any]:
    """Remove the container settings from `body` and return them."""
    return {name: body.pop(name) for name in SETTINGS if name in body}


class OptionChangesBody(StrictSerializer):
    """Changes of etcd options."""

    options = OptionsField(
        child=OptionInputField(allow_null=True),
        default=dict,
        help_text="By name; null for etcd's own default.",
    )


class SettingsBody(ContainerBody, OptionChangesBody):
    """Changes of etcd options and container settings."""


def action_body(action: ClusterAction) -> type[StrictSerializer]:
    """Return the serializer of an action's request body."""
    if action.kind == OperationKind.REPLACE:
        return ReplaceBody
    if not action.arguments and not action.takes_options:
        return ActBody
    name = action.body_name or action.command.title().replace("_", "") + "Body"
    fields: dict[str, Any] = {"__doc__": "The arguments of the action."}
    for each in action.arguments:
        options = {"required": True} if each.required else {}
        fields |= body_fields({each.name: each}, **options)
    settings = SettingsBody if action.edits_settings else OptionChangesBody
    bases = (ActBody, settings) if action.takes_options else (ActBody,)
    return _BODIES.setdefault(name, type(name, bases, fields))


class DrainBody(StrictSerializer):
    """The hosts to move the members to."""

    accept = optional_list("Codes of warnings to accept, such as no_tls.")

    def get_fields(self) -> dict[str, serializers.Field[Any, Any, Any, Any]]:
        arguments = {each.name: each for each in (DRAIN_HOSTS, WAIT_FOR_CLIENTS)}
        return body_fields(arguments) | super().get_fields()


class DryRunQuery(StrictSerializer):
    """The choice between a preview and the change."""

    dry_run = flag_parameter("Return the plan and change nothing.")


class RemoveQuery(DryRunQuery):
    """The confirmation of a removal."""

    confirm = text_parameter(
        "The member's name again, as confirmation. Required.", max_length=100
    )
    accept = text_parameter(
        "Codes of warnings to accept, separated by commas.", max_length=300
    )
    generation = serializers.IntegerField(
        required=False,
        min_value=0,
        max_value=MAX_INTEGER,
        help_text=_GENERATION,
    )
