"""Response serializers for hosts."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    FloatField,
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
    kind = CharField(help_text="systemd, docker or process.")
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
    advertise_address = CharField(
        help_text="Address at which other machines reach it: given, or else detected."
    )
    detected_address = CharField()
    zone = CharField()
    is_drained = BooleanField(help_text="A drained host gets no new members.")
    authentication = CharField(
        help_text="panel_key, own_key, tls, none, or environment (the worker's own "
        "Docker and SSH configuration)."
    )
    host_key = CharField(help_text="Pinned SSH fingerprint.")
    new_host_key = CharField(
        help_text="The fingerprint that the server presents, if it differs. To accept "
        "it, send it as `host_key`."
    )
    jump_host = CharField()
    jump_host_key = CharField()
    new_jump_host_key = CharField()
    worker = CharField()
    architecture = CharField()
    clock_ahead = FloatField(
        allow_null=True, help_text="Seconds by which its clock leads the panel's."
    )


class HostMemberAnswer(Answer):
    """A member on a host."""

    cluster = CharField()
    name = CharField()
    status = CharField()
    is_leader = BooleanField()
    client_port = IntegerField()
    peer_port = IntegerField()


class ForeignMemberAnswer(Answer):
    """A member that another panel manages or has managed."""

    cluster = CharField()
    name = CharField()
    panel = CharField(help_text="ID of the panel that created its cluster.")
    is_running = BooleanField()


class RetainedDataAnswer(Answer):
    """A volume of a former member, or from before a restore."""

    cluster = CharField()
    member = CharField()
    volume = CharField()


class HostWarningAnswer(Answer):
    """A problem that leaves the host usable."""

    code = CharField()
    what = CharField()
    do = CharField(help_text="Recommended action.")


class HostDetailAnswer(HostAnswer):
    """A host with its members and warnings."""

    member_list = HostMemberAnswer(many=True, help_text="The first 200 members.")
    foreign_members = ForeignMemberAnswer(
        many=True, help_text="The first 200 members of other panels."
    )
    retained_data = RetainedDataAnswer(many=True)
    warnings = HostWarningAnswer(many=True)
    since = DateTimeField(allow_null=True, help_text="When its current state began.")


class SshKeyAnswer(Answer):
    """The panel's own SSH key."""

    public_key = CharField(help_text="A line for `authorized_keys`.")
