"""Response serializers for the dry run of a recovery."""

from rest_framework.serializers import BooleanField, CharField, IntegerField, ListField

from clusters.api.responses.base import Answer, client_notes_field, dry_run_errors
from clusters.api.responses.plans import PlannedStepAnswer
from clusters.api.responses.snapshots import SnapshotAnswer


class SurvivorAnswer(Answer):
    """One member, the state of its data and its location after the recovery."""

    name = CharField()
    host = CharField()
    is_host_usable = BooleanField()
    is_available = BooleanField(
        source="is_left", help_text="The recovery can read this member's data."
    )
    revision = IntegerField(help_text="0 if the member does not respond.")
    new_host = CharField(source="goes_to", help_text="Empty if it stays on its host.")
    endpoint = CharField(
        help_text="After the recovery. Its port changes if it turns out to be in use."
    )


class RecoveryAnswer(Answer):
    """The data that a recovery would start from. Nothing was changed."""

    keys_now = IntegerField(
        allow_null=True, help_text="Null: it cannot be read without a quorum."
    )
    keys_afterwards = IntegerField(
        allow_null=True,
        help_text="Null if unknown, as when other data may be ahead of a survivor's.",
    )
    survivor_keys = IntegerField(
        allow_null=True,
        help_text="The keys of the most advanced survivor that responds, if any.",
    )
    cluster = CharField()
    members = SurvivorAnswer(many=True)
    needed = IntegerField(help_text="Voters needed for a quorum.")
    unreachable_hosts = ListField(child=CharField(), source="away")
    snapshot = SnapshotAnswer(
        allow_null=True,
        help_text="The source, if no member has data. A cut-over's snapshot appears as "
        "this cluster's, without `path`, `places` and `manifest`.",
    )
    recorded_revision = IntegerField(
        allow_null=True, help_text="The change log takes `snapshot` to this revision."
    )
    lost = CharField(help_text="The writes that may be missing afterwards.")
    risk = CharField(
        help_text="What the members on unreachable hosts can do until the panel "
        "disables them. Empty if all hosts are reachable."
    )
    single_host = CharField(
        source="lone_host",
        help_text="Set if members from several hosts would all end up on this one.",
    )
    fingerprint = CharField(help_text="Send it as `shown` to run exactly this plan.")


class RecoveryDryRunAnswer(RecoveryAnswer):
    """The plan and its validation errors."""

    steps = PlannedStepAnswer(many=True, help_text="Empty if it would be refused.")
    errors = dry_run_errors()
    client_notes = client_notes_field()
