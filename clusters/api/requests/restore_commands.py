"""Query parameters of the restore commands."""

from clusters.api.fields import StrictCharField, StrictSerializer


class RestoreCommandsQuery(StrictSerializer):
    """How the members are installed."""

    installer = StrictCharField(
        default="",
        allow_blank=True,
        help_text="kubeadm, kubespray, autobase, debian, k3s, rke2 or other (default).",
    )
    data_dir = StrictCharField(
        default="",
        allow_blank=True,
        help_text="etcd's data directory, in which {name} stands for the member's "
        "name. Default: the installer's.",
    )
