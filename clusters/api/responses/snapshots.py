"""Response serializers for snapshots, backup destinations and schedules."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    DictField,
    IntegerField,
    ListField,
)

from clusters.api.responses.base import Answer, FoundAnswer
from clusters.api.responses.plans import PlannedStepAnswer
from clusters.core.backups.manifest import SnapshotReason


class SnapshotAnswer(Answer):
    """One snapshot on the panel's disk."""

    id = CharField()
    cluster = CharField(help_text="The cluster may have been deleted since.")
    cluster_uuid = CharField(help_text="Distinguishes clusters with the same name.")
    is_there = BooleanField(help_text="The panel still has this cluster.")
    uploaded = BooleanField(
        help_text="The snapshot was uploaded and belongs to no cluster."
    )
    is_external = BooleanField(help_text="The snapshot is of an external cluster.")
    taken_at = DateTimeField(help_text="For an uploaded snapshot: the upload time.")
    revision = IntegerField()
    keys = IntegerField()
    size = IntegerField(help_text="Size of the file, in bytes.")
    sha256 = CharField(help_text="Checksum of the whole file.")
    member = CharField(help_text="The member that was copied.")
    etcd_version = CharField()
    agreement = CharField(help_text="Whether all members had the same data.")
    is_sound = BooleanField(
        help_text="The cluster had a quorum, and no member's data differed."
    )
    pinned = BooleanField(
        help_text="The panel never deletes a pinned snapshot automatically."
    )
    reason = CharField(help_text=f"Why it was taken: {', '.join(SnapshotReason)}.")
    expires_at = DateTimeField(
        allow_null=True,
        help_text="When retention deletes it, if the schedule keeps running. Null: it "
        "does not expire. The disk cap may delete a scheduled snapshot earlier.",
    )
    before_key_drop = BooleanField(
        help_text="The next snapshot had lost a third of the keys or more."
    )
    proof_failed = BooleanField(help_text="Verification failed; see `proof`.")
    proof = CharField(help_text="Result of the last verification (test restore).")
    proven_at = DateTimeField(
        allow_null=True, help_text="When a test restore verified the snapshot."
    )
    path = CharField(help_text="The file, below ETCDPANEL_HOME.")
    is_here = BooleanField(
        help_text="False: the snapshot is stored only at backup destinations."
    )
    is_coming = BooleanField(help_text="It is being copied to the panel's disk.")
    places = ListField(
        child=CharField(), help_text="Backup destinations that have a copy."
    )
    manifest = DictField(help_text="The manifest stored next to the file, as JSON.")


class PlaceAnswer(Answer):
    """A backup destination, which stores copies of snapshots."""

    name = CharField()
    address = CharField(help_text="A folder, or s3://BUCKET/FOLDER.")
    endpoint = CharField(help_text="URL of the S3 server.")
    region = CharField()
    is_bucket = BooleanField()
    is_encrypted = BooleanField(
        help_text="The copies are encrypted with the destination's passphrase."
    )
    approved_for_keys = BooleanField(
        help_text="An admin approved it for the clusters' CA keys."
    )
    key_copies = IntegerField(help_text="Number of clusters whose CA keys it stores.")
    approved_for_archives = BooleanField(
        help_text="An admin approved it for archives of the panel."
    )
    archives = IntegerField(help_text="Number of this panel's archives there.")
    archived_at = DateTimeField(
        allow_null=True, help_text="When the newest archive was written."
    )
    on_panel_disk = BooleanField(
        help_text="A folder on the same file system as the panel's own snapshots."
    )
    usable = BooleanField(
        allow_null=True, help_text="Null until the destination is first checked."
    )
    code = CharField()
    reason = CharField(help_text="Why it cannot be used.")
    cure = CharField(help_text="Recommended action.")
    copies = IntegerField(help_text="Number of snapshots at the destination.")
    size = IntegerField(help_text="Their size, in bytes.")
    waiting = IntegerField(help_text="Number of snapshots waiting to be copied.")
    looked_at = DateTimeField(allow_null=True)
    created_at = DateTimeField()


class RestorePreviewAnswer(Answer):
    """The plan of a restore, in place or as a new cluster."""

    name = CharField()
    size = IntegerField()
    version = CharField()
    hosts = ListField(child=CharField())
    cas = CharField(
        help_text="`same`: existing client certificates work. `new`: clients need new "
        "ones. `none`: no TLS."
    )
    tls_note = CharField(help_text="The reason, and the effect on clients.")
    revision = IntegerField(required=False, help_text="The snapshot's revision.")
    lost_revisions = IntegerField(
        required=False,
        allow_null=True,
        help_text="Revisions since the snapshot, at the last health check. Null if "
        "unknown, and for a new cluster.",
    )
    lost = CharField(required=False, help_text="The writes that would be lost.")
    steps = PlannedStepAnswer(
        many=True, required=False, help_text="Empty if it would be refused."
    )
    errors = DictField(  # type: ignore[assignment]
        child=FoundAnswer(many=True),
        required=False,
        help_text="The errors that the real request would return.",
    )


class ScheduleAnswer(Answer):
    """A cluster's snapshot schedule and retention."""

    hours = IntegerField(
        allow_null=True,
        help_text="Hours between snapshots. Null: snapshots are taken only on request, "
        "and none is deleted.",
    )
    hourly = IntegerField(
        help_text="Number of recent hours for which one snapshot each is kept."
    )
    daily = IntegerField(
        help_text="Number of recent days for which one snapshot each is kept."
    )
    weekly = IntegerField(
        help_text="Number of recent weeks for which one snapshot each is kept."
    )
    next_at = DateTimeField(allow_null=True)
