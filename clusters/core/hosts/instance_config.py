"""The settings that a member's container or process was created with."""

from collections.abc import Mapping
from dataclasses import dataclass, field

from clusters.core.etcd.flag_releases import read_setting
from clusters.core.etcd.option_values import parse_flag_value
from clusters.core.etcd.options import ALL_OPTIONS
from clusters.core.tls_state import TlsMode


@dataclass(frozen=True, kw_only=True, slots=True)
class InstanceConfig:
    """An instance's settings as read from its host, whether or not it runs.

    A process has a `version`; a container has `images`, the references of its image.
    `labels` are those set by the user.
    """

    volume: str
    flags: tuple[str, ...]
    bind_address: str
    client_port: int
    peer_port: int
    version: str = ""
    images: tuple[str, ...] = ()
    network: str = ""
    address: str = ""
    memory: str = ""
    cpus: str = ""
    labels: Mapping[str, str] = field(default_factory=dict)
    aliases: tuple[str, ...] = ()
    name_servers: tuple[str, ...] = ()

    def flag(self, name: str) -> str:
        """Return the value of a flag such as `--name`; "" if it is not set."""
        return dict(flag.partition("=")[::2] for flag in self.flags).get(name, "")

    @property
    def peer_url(self) -> str:
        """Return the URL that the member advertises to its peers; "" for a proxy."""
        return self.flag("--initial-advertise-peer-urls")

    @property
    def client_url(self) -> str:
        """Return the URL that the member advertises to clients."""
        return self.flag("--advertise-client-urls")

    @property
    def tls_mode(self) -> TlsMode:
        if not self.flag("--cert-file"):
            return TlsMode.OFF
        has_http = "http://" in self.flag("--listen-client-urls")
        return TlsMode.MIXED if has_http else TlsMode.ON

    @property
    def options(self) -> dict[str, str | int | bool]:
        """Return the etcd options among the flags."""
        values: dict[str, str] = {}
        for flag, _, written in (flag.partition("=") for flag in self.flags):
            values |= read_setting(flag.lstrip("-").replace("-", "_"), written)
        return {
            name: parse_flag_value(option, values[name])
            for name, option in ALL_OPTIONS.items()
            if name in values
        }
