"""Query parameters of the restore and repair commands."""

from clusters.api.fields import StrictSerializer, StringListField
from clusters.api.requests.base import optional_text
from clusters.core.external.members import MAX_NAME_LENGTH


class RestoreCommandsQuery(StrictSerializer):
    """How the members are installed."""

    installer = optional_text(
        "kubeadm, kubespray, autobase, debian, systemd, k3s, rke2, talos or other "
        "(default)."
    )
    data_dir = optional_text(
        "etcd's data directory, in which {name} stands for the member's name. "
        "Default: the installer's."
    )
    member = StringListField(
        MAX_NAME_LENGTH,
        default=(),
        source="members",
        help_text="Name or ID of a member to restore onto; repeatable. Default: all.",
    )


class RepairCommandsQuery(RestoreCommandsQuery):
    """How the members are installed, and which to repair."""

    member = StringListField(
        MAX_NAME_LENGTH,
        default=(),
        source="members",
        help_text="Name or ID of the member to repair. Without a quorum: of a member "
        "to restore onto. Of several, the first is restored and the others are added.",
    )
    keep = optional_text(
        "Name or ID of the member whose data to keep. The steps then give up the other "
        "members, also if they have a quorum."
    )
