"""Response serializers for hosts."""

from rest_framework.serializers import CharField

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.core.observed import ForeignMember
from clusters.queries.hosts.detail import HostMember, HostPage, HostWarning
from clusters.queries.hosts.status import HostView, OrphanRow
from clusters.queries.hosts.usage import RetainedData


@derived_from(OrphanRow)
class OrphanAnswer(Answer):
    """A resource that this panel created and no cluster owns."""

    kind = described("instance, volume or network.")
    cluster = described("Cluster that it belonged to.")
    state = described("For instances: created, running, restarting or exited.")


@derived_from(HostView)
class HostAnswer(Answer):
    """A host where members run."""

    kind = described("systemd, docker or process.")
    usable = described("Null until the first check.")
    reason = described("Why it cannot be used.")
    cure = described("Recommended action.")
    versions = described("etcd versions that the host has.")
    pullable = described("etcd versions that the host can pull.")
    disk_free = described("Bytes.")
    disk_size = described("Bytes.")
    orphans = OrphanAnswer(many=True)
    advertise_address = described(
        "Address at which other machines reach it: given, or else detected."
    )
    data_folder = described("systemd: holds the subfolder etcdpanel. Empty: /var/lib.")
    is_drained = described("A drained host gets no new members.")
    authentication = described(
        "panel_key, own_key, tls, none, or environment (the worker's own Docker and "
        "SSH configuration)."
    )
    host_key = described("Pinned SSH fingerprint.")
    new_host_key = described(
        "The fingerprint that the server presents, if it differs. To accept it, send "
        "it as `host_key`."
    )
    clock_ahead = described("Seconds by which its clock leads the panel's.")


@derived_from(HostMember)
class HostMemberAnswer(Answer):
    """A member on a host."""


@derived_from(ForeignMember)
class ForeignMemberAnswer(Answer):
    """A member that another panel manages or has managed."""

    panel = described("ID of the panel that created its cluster.")


@derived_from(RetainedData)
class RetainedDataAnswer(Answer):
    """A volume of a former member, or from before a restore."""


@derived_from(HostWarning)
class HostWarningAnswer(Answer):
    """A problem that leaves the host usable."""

    do = described("Recommended action.")


@derived_from(HostPage, exclude=["settings"])
class HostDetailAnswer(HostAnswer):
    """A host with its members and warnings."""

    member_list = HostMemberAnswer(many=True, help_text="The first 200 members.")
    foreign_members = ForeignMemberAnswer(
        many=True, help_text="The first 200 members of other panels."
    )
    handed_over = described(
        "Clusters that were handed over, and still have members or data here."
    )
    retained_data = RetainedDataAnswer(many=True)
    warnings = HostWarningAnswer(many=True)
    since = described("When its current state began.")
    is_trial_pending = described(
        "systemd: the trial run after an addition, change or requested check has not "
        "ended. It starts once the host is usable, and may add `warnings`."
    )


class SshKeyAnswer(Answer):
    """The panel's own SSH key."""

    public_key = CharField(help_text="A line for `authorized_keys`.")
