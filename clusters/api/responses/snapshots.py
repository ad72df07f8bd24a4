"""Snapshots: copies of all that a cluster holds."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    DictField,
    IntegerField,
    ListField,
)

from clusters.api.responses.base import Answer
from clusters.core.snapshots import Reason


class SnapshotAnswer(Answer):
    """One snapshot on the panel's disk."""

    id = CharField()
    cluster = CharField(help_text="The cluster may be deleted by now.")
    cluster_uuid = CharField(help_text="Tells clusters of one name apart.")
    is_there = BooleanField(help_text="The panel still has this cluster.")
    uploaded = BooleanField(help_text="It came from elsewhere, and is of no cluster.")
    taken_at = DateTimeField(help_text="Of an uploaded one: when it was uploaded.")
    revision = IntegerField()
    keys = IntegerField()
    size = IntegerField(help_text="Size of the file, in bytes.")
    sha256 = CharField(help_text="Of the whole file.")
    member = CharField(help_text="The member that was copied.")
    etcd_version = CharField()
    agreement = CharField(help_text="Whether all members held the same.")
    is_sound = BooleanField(
        help_text="The cluster had a quorum, and no member held other data."
    )
    pinned = BooleanField(help_text="It is never deleted by the panel itself.")
    reason = CharField(help_text=f"Why it was taken: {', '.join(Reason)}.")
    expires_at = DateTimeField(
        allow_null=True,
        help_text="When retention deletes it, if the schedule keeps running. Null: it "
        "does not expire. The disk cap may delete a scheduled snapshot earlier.",
    )
    before_key_drop = BooleanField(
        help_text="The next snapshot had lost a third of the keys or more."
    )
    proof_failed = BooleanField(help_text="Its test restore failed; see `proof`.")
    proof = CharField(help_text="What came of the last test restore.")
    proven_at = DateTimeField(
        allow_null=True, help_text="When a test restore found all of its data."
    )
    path = CharField(help_text="The file, below ETCDPANEL_HOME.")
    is_here = BooleanField(help_text="False: it is only at other places.")
    is_coming = BooleanField(help_text="It is being copied to the panel's disk.")
    places = ListField(child=CharField(), help_text="Places that have a copy.")
    manifest = DictField(help_text="What lies beside the file, as JSON.")


class PlaceAnswer(Answer):
    """A place that keeps copies of snapshots."""

    name = CharField()
    address = CharField(help_text="A folder, or s3://BUCKET/FOLDER.")
    endpoint = CharField(help_text="URL of the S3 server.")
    region = CharField()
    is_bucket = BooleanField()
    is_encrypted = BooleanField(help_text="Only its passphrase opens the copies.")
    on_panel_disk = BooleanField(
        help_text="A folder on the same file system as the panel's own snapshots."
    )
    usable = BooleanField(allow_null=True, help_text="Null until it was opened.")
    code = CharField()
    reason = CharField(help_text="Why it cannot be used.")
    cure = CharField(help_text="What to do about it.")
    copies = IntegerField(help_text="Snapshots that are there.")
    size = IntegerField(help_text="Their size, in bytes.")
    waiting = IntegerField(help_text="Snapshots that are yet to be copied.")
    looked_at = DateTimeField(allow_null=True)
    created_at = DateTimeField()


class ScheduleAnswer(Answer):
    """When snapshots of a cluster are taken, and which are kept."""

    hours = IntegerField(
        allow_null=True,
        help_text="One is taken every so many hours. Null: only on request, and "
        "none is deleted.",
    )
    hourly = IntegerField(help_text="One of each of the last so many hours is kept.")
    daily = IntegerField(help_text="The same of days.")
    weekly = IntegerField(help_text="The same of weeks.")
    next_at = DateTimeField(allow_null=True)
