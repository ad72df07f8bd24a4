"""Response serializers for hosts."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    IntegerField,
    ListField,
)

from clusters.api.responses.base import Answer


class OrphanAnswer(Answer):
    """A resource that this panel created and no cluster owns."""

    kind = CharField(help_text="instance, volume or network.")
    name = CharField()
    cluster = CharField(help_text="Cluster that it belonged to.")
    state = CharField(
        help_text="For instances: created, running, restarting or exited."
    )


class HostAnswer(Answer):
    """A host where members run."""

    name = CharField()
    kind = CharField(help_text="docker or process.")
    address = CharField()
    usable = BooleanField(allow_null=True, help_text="Null until the first check.")
    code = CharField()
    reason = CharField(help_text="Why it cannot be used.")
    cure = CharField(help_text="Recommended action.")
    engine = CharField()
    versions = ListField(
        child=CharField(), help_text="etcd versions that the host has."
    )
    pullable = ListField(
        child=CharField(), help_text="etcd versions that the host can pull."
    )
    default_version = CharField()
    image_repository = CharField()
    disk_free = IntegerField(allow_null=True, help_text="Bytes.")
    disk_size = IntegerField(allow_null=True, help_text="Bytes.")
    members = IntegerField()
    orphans = OrphanAnswer(many=True)
    seen_at = DateTimeField(allow_null=True)
