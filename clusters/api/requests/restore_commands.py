"""Query parameters of the restore commands."""

from clusters.api.fields import StrictSerializer
from clusters.api.requests.base import optional_text


class RestoreCommandsQuery(StrictSerializer):
    """How the members are installed."""

    installer = optional_text(
        "kubeadm, kubespray, autobase, debian, k3s, rke2 or other (default)."
    )
    data_dir = optional_text(
        "etcd's data directory, in which {name} stands for the member's name. "
        "Default: the installer's."
    )
