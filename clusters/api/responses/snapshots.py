"""Response serializers for snapshots, backup destinations and schedules."""

from rest_framework.serializers import CharField, DictField, IntegerField, ListField

from clusters.api.responses.base import (
    Answer,
    FoundAnswer,
    client_notes_field,
    dry_run_errors,
)
from clusters.api.responses.derived import derived_from, described
from clusters.api.responses.plans import PlannedStepAnswer
from clusters.api.responses.snapshot_keys import KeyRestorePreviewAnswer
from clusters.core.backups.manifest import SnapshotReason
from clusters.queries.backups.destinations import DestinationRow
from clusters.queries.backups.point_in_time import PointInTimePreview
from clusters.queries.backups.restore_window import (
    GapView,
    RangeView,
    RestoreWindowView,
)
from clusters.queries.backups.schedules import ScheduleView
from clusters.queries.backups.snapshots import SnapshotRow
from clusters.queries.backups.undo import UndoPreview


@derived_from(SnapshotRow, exclude=["reason_label", "is_cluster_deleted"])
class SnapshotAnswer(Answer):
    """One snapshot on the panel's disk."""

    cluster = described("The cluster may have been deleted since.")
    cluster_uuid = described("Distinguishes clusters with the same name.")
    is_there = described("The panel still has this cluster.")
    uploaded = described("The snapshot was uploaded and belongs to no cluster.")
    is_external = described("The snapshot is of an external cluster.")
    taken_at = described(
        "For an uploaded snapshot, the upload time; for a point-in-time one, the time "
        "of its data."
    )
    size = described("Size of the file, in bytes.")
    sha256 = described("Checksum of the whole file.")
    member = described("The member that was copied.")
    agreement = described("Whether all members had the same data.")
    is_sound = described("The cluster had a quorum, and no member's data differed.")
    pinned = described("The panel never deletes a pinned snapshot automatically.")
    reason = described(f"Why it was taken: {', '.join(SnapshotReason)}.")
    expires_at = described(
        "When retention deletes it, if the schedule keeps running. Null: it does not "
        "expire. The disk cap may delete a scheduled snapshot earlier."
    )
    expiry_note = described("Why it is kept although `expires_at` has come.")
    before_key_drop = described(
        "The next snapshot had lost a third of the keys or more."
    )
    proof_failed = described("Verification failed; see `proof`.")
    proof = described("Result of the last verification (test restore).")
    proven_at = described("When a test restore verified the snapshot.")
    path = described("The file, below ETCDPANEL_HOME.")
    is_here = described("False: the snapshot is stored only at backup destinations.")
    damaged_places = described("The `places` whose copy is damaged or missing.")
    unopenable_places = described(
        "The `places` that a new panel cannot open; their status says why."
    )
    availability = described(
        "`here`: an intact file is on the panel's disk. `fetchable`: only a "
        "destination has one. `lost`: none is left."
    )
    is_coming = described("It is being copied to the panel's disk.")
    places = described("Backup destinations that have a copy.")
    manifest = described("The manifest stored next to the file, as JSON.")


@derived_from(DestinationRow, exclude=["created_by"])
class PlaceAnswer(Answer):
    """A backup destination, which stores copies of snapshots."""

    address = described("A folder, s3://BUCKET/FOLDER or az://CONTAINER/FOLDER.")
    endpoint = described("URL of the S3 server or Azure Blob service.")
    faulty_files = described("The paths of the files that are damaged or unreadable.")
    has_other_key = described(
        "Some copies cannot be read without the key of the panel that wrote them."
    )
    key_file_lost_at = described(
        "When the panel last replaced a missing key file, if within 30 days."
    )
    account = described("The storage account of an Azure container; otherwise empty.")
    machine_identity = described("It uses the identity of the panel's machine.")
    sas_expires_at = described("When its SAS token expires, if the token says so.")
    is_encrypted = described(
        "The copies are encrypted with the destination's passphrase."
    )
    approved_for_keys = described("An admin approved it for the clusters' CA keys.")
    weekly_drill = described("Each cluster's recovery from it is drilled weekly.")
    key_copies = described("Number of clusters whose CA keys it stores.")
    approved_for_archives = described("An admin approved it for archives of the panel.")
    archives = described("Number of this panel's archives there.")
    archived_at = described("When the newest archive was written.")
    on_panel_disk = described(
        "A folder on the same file system as the panel's own snapshots."
    )
    is_versioned = described(
        "The bucket keeps deleted files until a lifecycle rule expires them."
    )
    usable = described("Null until the destination is first checked.")
    reason = described("Why it cannot be used.")
    cure = described("Recommended action.")
    copies = described("Number of snapshots at the destination.")
    size = described("Their size, in bytes.")
    waiting = described("Number of snapshots and repaired files waiting to be copied.")


_REACHABILITY = "For a new cluster: where clients can reach it."


class RestorePreviewAnswer(Answer):
    """The plan of a restore, in place or as a new cluster."""

    keys_now = IntegerField(
        allow_null=True,
        help_text="Read just now. Null if unknown, and for a new cluster.",
    )
    keys_afterwards = IntegerField(allow_null=True, help_text="The snapshot's keys.")
    name = CharField()
    size = IntegerField()
    version = CharField()
    hosts = ListField(child=CharField())
    cas = CharField(
        help_text="`same`: existing client certificates work. `new`: clients need new "
        "ones. `none`: no TLS."
    )
    tls_note = CharField(help_text="The reason, and the effect on clients.")
    reachability = CharField(help_text=_REACHABILITY)
    revision = IntegerField(required=False, help_text="The snapshot's revision.")
    lost_revisions = IntegerField(
        required=False,
        allow_null=True,
        help_text="Revisions since the snapshot, at the last health check. Null if "
        "unknown, and for a new cluster.",
    )
    lost = CharField(required=False, help_text="The writes that would be lost.")
    client_notes = client_notes_field(required=False)
    steps = PlannedStepAnswer(
        many=True, required=False, help_text="Empty if it would be refused."
    )
    errors = DictField(  # type: ignore[assignment]
        child=FoundAnswer(many=True),
        required=False,
        help_text="The errors that the real request would return.",
    )


@derived_from(UndoPreview, exclude=["problems"])
class UndoPreviewAnswer(Answer):
    """What an undo would do. Nothing was changed."""

    keys_now = described("Read just now. Null if unknown.")
    keys_afterwards = described("Null if unknown.")
    snapshot = described("The data to restore. Empty if only old volumes have it.")
    is_redo = described("The restore was undone, and this would reverse that.")
    client_notes = client_notes_field()
    errors = dry_run_errors()


@derived_from(PointInTimePreview, exclude=["is_live", "key_notes", "cautions"])
class RewindPreviewAnswer(Answer):
    """A point-in-time snapshot before it is written."""

    client_notes = client_notes_field(required=False)
    keys_now = described(
        "For a restore into the cluster, its keys or those under `prefix`. Null if "
        "unknown."
    )
    keys_afterwards = described("The same afterwards, or in new data. Null if unknown.")
    requested_at = described("The time that `at` means.")
    uncertain_seconds = described(
        "Writes in this many seconds before that time may be missing."
    )
    source = described("The snapshot to rewind. Empty: a new one is taken first.")
    compared = KeyRestorePreviewAnswer(
        required=False,
        help_text="For keys: those that would change, or null if unknown.",
    )
    reachability = CharField(required=False, help_text=_REACHABILITY)
    errors = dry_run_errors(required=False)


@derived_from(RangeView)
class RestoreRangeAnswer(Answer):
    """A time in which each second can be restored."""


@derived_from(GapView)
class RestoreGapAnswer(Answer):
    """The time between two ranges."""

    has_revisions = described("Its revisions can be restored by number.")


@derived_from(RestoreWindowView)
class RestoreWindowAnswer(Answer):
    """What a cluster's change log can restore, oldest first."""

    problem = described("Why the last range has ended, if it has.")
    verified_revision = described("The log last matched a snapshot's HashKV here.")
    ranges = RestoreRangeAnswer(many=True)
    gaps = RestoreGapAnswer(many=True)


@derived_from(ScheduleView, exclude=["going", "problems"])
class ScheduleAnswer(Answer):
    """A cluster's snapshot schedule and retention."""

    hours = described(
        "Hours between snapshots. Null: snapshots are taken only on request, and none "
        "is deleted."
    )
    hourly = described("Number of recent hours for which one snapshot each is kept.")
    daily = described("Number of recent days for which one snapshot each is kept.")
    weekly = described("Number of recent weeks for which one snapshot each is kept.")
    upload_seconds = described("Seconds between uploads of the change log.")
    daily_uploads = described(
        "With continuous backup, the uploads a day to each destination, if the cluster "
        "is never idle."
    )
