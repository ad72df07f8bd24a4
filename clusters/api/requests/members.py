"""What is asked of the members of a cluster."""

from typing import Any

from rest_framework import serializers

from clusters.api.fields import (
    LONGEST_LABEL,
    Flag,
    Options,
    OptionValue,
    StrictSerializer,
    Text,
    Texts,
    Whole,
)
from clusters.api.requests.base import LARGEST_NUMBER
from clusters.core.container_settings import SETTINGS

_GENERATION = (
    "The generation you last read. The request is refused if it has changed since."
)


class ReplaceBody(StrictSerializer):
    """How to replace a member."""

    accept = Texts(
        default=(), help_text="Codes of warnings to accept, such as member_not_lost."
    )
    generation = Whole(required=False, min_value=0, help_text=_GENERATION)


class ActBody(ReplaceBody):
    """How to do it."""

    accept = Texts(
        default=(), help_text="Codes of warnings to accept, such as breaks_quorum."
    )
    confirm = Text(
        default="",
        allow_blank=True,
        help_text="The cluster's name, if you accept breaks_quorum.",
    )


class AddBody(ActBody):
    """The new member. The panel chooses what you leave out."""

    host = Text(default="", allow_blank=True, help_text="Host to run it on.")
    name = Text(default="", allow_blank=True, help_text="Name of the member.")


class ResizeBody(ActBody):
    """The new size."""

    size = Whole(help_text="Number of voters afterwards: 1, 3, 5 or 7.")
    hosts = Texts(default=(), help_text="Hosts for new members, in turn.")
    snapshot = Flag(
        default=True,
        help_text="Take a snapshot first if fewer than 3 members will be left.",
    )


class RollingBody(ActBody):
    """A change that members get one after the other."""

    pause_on_failure = Flag(
        default=False,
        help_text="If a member does not come back, pause the operation until somebody "
        "decides. False: all members get what they had before.",
    )


class ContainerBody(StrictSerializer):
    """Other settings of the members' containers. Null: as if it had never been set."""

    image = Text(
        required=False,
        allow_null=True,
        help_text="Another image with the same release of etcd, such as a mirror.",
    )
    memory = Text(
        required=False,
        allow_null=True,
        help_text="Memory limit of each member, such as 512m or 2g.",
    )
    cpus = Text(
        required=False,
        allow_null=True,
        help_text="CPU limit of each member, such as 0.5 or 2.",
    )
    labels = serializers.DictField(
        child=Text(max_length=LONGEST_LABEL, allow_blank=True, allow_null=True),
        required=False,
        allow_null=True,
        help_text="Labels of the containers. Those that are not named stay; null "
        "removes one.",
    )


def take_container(body: dict[str, Any]) -> dict[str, Any]:
    """Take the settings of containers out of a body."""
    return {name: body.pop(name) for name in SETTINGS if name in body}


class OptionsBody(ContainerBody, RollingBody):
    """Other etcd options, or other containers."""

    options = Options(
        child=OptionValue(allow_null=True),
        default=dict,
        help_text="By name; null for etcd's own default.",
    )


class ReleaseBody(RollingBody):
    """Another release."""

    version = Text(
        default="",
        allow_blank=True,
        help_text="Such as 3.6.17, or 3.6 for its newest patch. "
        "Empty: the next one on the way.",
    )
    image = Text(
        default="",
        allow_blank=True,
        help_text="The image that has it, if the tag of the present one does not tell "
        "its version.",
    )
    snapshot = Flag(default=True, help_text="Take a snapshot first.")


class AlignBody(ActBody):
    """Which of the two follows the other."""

    keep = Flag(
        default=False,
        help_text="True: the definition follows etcd's member list. False: the cluster "
        "gets the members of its definition.",
    )


class DryRunQuery(StrictSerializer):
    """Whether to do it."""

    dry_run = serializers.BooleanField(
        default=False, help_text="Return the plan and change nothing."
    )


class RemoveQuery(DryRunQuery):
    """The word that makes sure."""

    confirm = serializers.CharField(
        default="",
        allow_blank=True,
        max_length=100,
        help_text="The member's name again, as confirmation. Required.",
    )
    accept = serializers.CharField(
        default="",
        allow_blank=True,
        max_length=300,
        help_text="Codes of warnings to accept, separated by commas.",
    )
    generation = serializers.IntegerField(
        required=False,
        min_value=0,
        max_value=LARGEST_NUMBER,
        help_text=_GENERATION,
    )
