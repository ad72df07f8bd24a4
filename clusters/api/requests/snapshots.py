"""Request serializers for snapshots, schedules, restore and recovery."""

from rest_framework import serializers

from clusters.api.fields import (
    IntegerListField,
    OptionInputField,
    OptionsField,
    StrictBooleanField,
    StrictCharField,
    StrictIntegerField,
    StrictSerializer,
    StringListField,
    UnitDurationField,
)
from clusters.api.requests.base import (
    PageQuery,
    optional_flag,
    optional_list,
    optional_text,
    text_parameter,
)
from clusters.core.backups.restore_settings import UNCHANGED, RestoreSettings
from clusters.core.quantities import HOUR, SECOND

_PORTS = (
    "One per member of the new cluster. Default: those of the old cluster if it was "
    "deleted and they are free, otherwise free ports."
)


class SnapshotListQuery(PageQuery):
    """Pagination for the snapshot list."""

    before = serializers.UUIDField(
        required=False, help_text="The last snapshot on the previous page."
    )


class UploadQuery(StrictSerializer):
    """The cluster name and accepted warnings for an uploaded snapshot."""

    name = optional_text("Name of the source cluster. Default: uploaded.")
    accept = text_parameter(
        "Codes of warnings to accept, separated by commas: `member_database` for a "
        "member's database or data directory, `files_ignored` for an archive with "
        "other files. Both may lack the newest writes.",
        max_length=300,
    )


class SnapshotBody(StrictSerializer):
    """Changes to a snapshot."""

    pinned = serializers.BooleanField(
        help_text="Keep the snapshot regardless of the retention rule."
    )


class _NewClusterBody(StrictSerializer):
    """What differs between a new cluster and the one whose data it gets."""

    hosts = optional_list(
        "Hosts of the new cluster. Default: those of the old cluster, if they still "
        "exist."
    )
    version = StrictCharField(
        required=False,
        allow_blank=True,
        help_text="etcd version of the new cluster. Default: the one that wrote the "
        "snapshot.",
    )
    size = StrictIntegerField(
        required=False,
        help_text="Members of the new cluster. Default: as many as the old one had.",
    )
    client_ports = IntegerListField(required=False, help_text=_PORTS)
    peer_ports = IntegerListField(required=False, help_text=_PORTS)
    bind_address = optional_text(
        "Address that the new cluster's ports listen on, such as 0.0.0.0. Default: "
        "that of the old cluster if it was managed, else 127.0.0.1.",
        max_length=100,
    )
    options = OptionsField(
        child=OptionInputField(allow_null=True),
        required=False,
        help_text="etcd options that differ from the old cluster's; null for etcd's "
        "default.",
    )
    tls = StrictBooleanField(
        required=False,
        help_text="TLS for the new cluster. Default: on if the old one had it; only an "
        "uploaded snapshot can then do without.",
    )
    raise_revision = StrictBooleanField(
        default=UNCHANGED.raise_revision,
        help_text="Continue far above the old revisions, so that a watch that resumes "
        "from one gets an error. If false, restart all clients that use the data.",
    )


class CloneBody(_NewClusterBody):
    """The clone's name, and the settings that differ from its source's."""

    name = StrictCharField(help_text="Name of the clone.")
    accept = optional_list("Codes of warnings to accept, such as `size_even`.")


class RestoreBody(_NewClusterBody):
    """The restore target: a new cluster, or the source cluster (in place)."""

    name = optional_text("Name of the new cluster to create from the snapshot.")
    new_cas = StrictBooleanField(
        required=False,
        help_text="Create new CAs even if a destination has the original ones.",
    )
    accept = optional_list(
        "Codes of warnings to accept, such as `size_even`, or in place "
        "`exceeds_quota` and `disables_authentication`."
    )
    in_place = optional_flag(
        "True: restore the source cluster in place. Its current data is kept for 7 "
        "days."
    )
    confirm = optional_text("The cluster's name, for a restore in place.")

    def new_cluster_settings(self) -> RestoreSettings:
        """Return the new cluster's settings; raise SpecError if sent with
        `in_place`.
        """
        settings = RestoreSettings.from_values(self.validated_data)
        if self.validated_data["in_place"]:
            settings.refuse_in_place()
        return settings


class UndoBody(StrictSerializer):
    """The confirmation and the options of an undo."""

    confirm = StrictCharField(help_text="The cluster's name, as confirmation.")
    raise_revision = StrictBooleanField(
        default=True,
        help_text="Continue above every revision that was served, so that watches end "
        "with an error. If false, restart all clients afterwards.",
    )
    accept = optional_list("Codes of the warnings that you accept.")


class RecoverBody(UndoBody):
    """Recovery options. A dry run needs no `confirm`."""

    accept = optional_list(
        "`can_return`, if members that still have data will not return; "
        "`from_snapshot`, if no member has data and the newest snapshot must be used."
    )
    hosts = optional_list(
        "New hosts for members whose host is unreachable. Default: the hosts with the "
        "fewest members of the cluster."
    )
    snapshot = optional_text(
        "If no member has data: the ID of a snapshot, whose history is then used."
    )
    shown = optional_text(
        "The `fingerprint` of a dry run. The request is refused if the recovery would "
        "now use other data or hosts.",
        max_length=1000,
    )


class ScheduleBody(StrictSerializer):
    """The snapshot schedule and retention. Omitted fields are unchanged."""

    hours = UnitDurationField(
        unit=HOUR,
        required=False,
        allow_null=True,
        help_text="Hours between snapshots, at most 720, or a duration such as 1d. "
        "Null: only on request.",
    )
    hourly = StrictIntegerField(
        required=False, help_text="Keep one snapshot for each of the last N hours."
    )
    daily = StrictIntegerField(
        required=False,
        help_text="Number of recent days for which one snapshot each is kept.",
    )
    weekly = StrictIntegerField(
        required=False,
        help_text="Number of recent weeks for which one snapshot each is kept.",
    )
    continuous = StrictBooleanField(
        required=False,
        help_text="Record every change, including short-lived secrets.",
    )
    window_hours = UnitDurationField(
        unit=HOUR, required=False, help_text="Hours of changes to keep, at most 720."
    )
    upload_seconds = UnitDurationField(
        unit=SECOND,
        required=False,
        help_text="Seconds between uploads of the change log, from 4 to 600.",
    )
    accept = StringListField(
        required=False,
        help_text="Codes of the warnings that you accept.",
    )
