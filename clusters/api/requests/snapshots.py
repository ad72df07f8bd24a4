"""What is asked of snapshots."""

from rest_framework import serializers

from clusters.api.fields import (
    Duration,
    Flag,
    Options,
    OptionValue,
    StrictSerializer,
    Text,
    Texts,
    Whole,
    Wholes,
)
from clusters.api.requests.base import PageQuery
from clusters.core.quantities import HOUR
from clusters.core.restore_settings import RestoreSettings

_PORTS = (
    "One per member of the new cluster. Default: those of the old cluster if it was "
    "deleted and they are free, otherwise free ports."
)


class SnapshotListQuery(PageQuery):
    """Which page of the snapshots."""

    before = serializers.UUIDField(
        required=False, help_text="The last snapshot on the previous page."
    )


class UploadQuery(StrictSerializer):
    """What an uploaded snapshot is called."""

    name = Text(
        default="",
        allow_blank=True,
        help_text="Name of the cluster that it is of. Default: uploaded.",
    )
    accept = serializers.ChoiceField(
        choices=["member_database"],
        required=False,
        help_text="Take a member's database or data directory, although it may lack "
        "the newest writes.",
    )


class SnapshotBody(StrictSerializer):
    """What can be changed about a snapshot."""

    pinned = serializers.BooleanField(
        help_text="Keep it whatever the cluster's rule says."
    )


class RestoreBody(StrictSerializer):
    """Where a snapshot is restored: as a new cluster, or in place of what its own
    cluster holds."""

    name = Text(
        default="", allow_blank=True, help_text="Name of a new cluster to make of it."
    )
    hosts = Texts(
        default=(),
        help_text="Hosts of the new cluster. Default: those of the old one, if they "
        "are there.",
    )
    version = Text(
        required=False,
        allow_blank=True,
        help_text="etcd version of the new cluster. Default: the one that wrote the "
        "snapshot.",
    )
    size = Whole(
        required=False,
        help_text="Members of the new cluster. Default: as many as the old one had.",
    )
    client_ports = Wholes(required=False, help_text=_PORTS)
    peer_ports = Wholes(required=False, help_text=_PORTS)
    options = Options(
        child=OptionValue(allow_null=True),
        required=False,
        help_text="etcd options that differ from the old cluster's; null for etcd's "
        "default.",
    )
    accept = Texts(
        default=(),
        help_text="Codes of warnings to accept, such as `size_even`, or in place "
        "`exceeds_quota` and `disables_authentication`.",
    )
    in_place = Flag(
        default=False,
        help_text="True: the snapshot's own cluster goes back to it. What it holds now "
        "is kept for 7 days.",
    )
    confirm = Text(
        default="",
        allow_blank=True,
        help_text="The cluster's name, for a restore in place.",
    )
    raise_revision = Flag(
        default=True,
        help_text="Count on far above the old revisions, so that clients with a watch "
        "notice the restore. In place, or when the snapshot's cluster was deleted.",
    )

    def new_cluster_settings(self) -> RestoreSettings:
        """SpecError if any is sent with `in_place`."""
        settings = RestoreSettings.from_values(self.validated_data)
        if self.validated_data["in_place"]:
            settings.refuse_in_place()
        return settings


class UndoBody(StrictSerializer):
    """The confirmation and the options of an undo."""

    confirm = Text(help_text="The cluster's name, as confirmation.")
    raise_revision = Flag(
        default=True,
        help_text="Continue above every revision that was served, so that watches end "
        "with an error. If false, restart all clients afterwards.",
    )
    accept = Texts(
        default=(),
        help_text="Codes of warnings to accept: `exceeds_quota`, "
        "`disables_authentication`.",
    )


class RecoverBody(UndoBody):
    """How to recover."""

    accept = Texts(
        default=(),
        help_text="`can_return`, if members that still have data will not come back; "
        "`from_snapshot`, if no member has any, so that the newest snapshot is all.",
    )
    hosts = Texts(
        default=(),
        help_text="Where members go whose host is away. Default: the hosts with the "
        "fewest members of the cluster.",
    )


class ScheduleBody(StrictSerializer):
    """When snapshots are taken, and which are kept. What is left out stays."""

    hours = Duration(
        unit=HOUR,
        required=False,
        allow_null=True,
        help_text="Take one every so many hours, at most 720. A duration such as 1d "
        "works too. Null: only on request.",
    )
    hourly = Whole(required=False, help_text="Keep one of each of the last N hours.")
    daily = Whole(required=False, help_text="The same of days.")
    weekly = Whole(required=False, help_text="The same of weeks.")
    accept = Texts(
        required=False,
        help_text="`snapshots_go`, to delete the snapshots that the refusal names.",
    )
