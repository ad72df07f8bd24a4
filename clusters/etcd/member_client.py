"""The base class of the gRPC clients that call one member."""

from clusters.core.etcd.access import Trust
from clusters.core.etcd.credentials import EtcdLogin


class MemberClient:
    """Holds a member's HOST:PORT and the credentials for it."""

    def __init__(
        self, endpoint: str, login: EtcdLogin | None = None, trust: Trust | None = None
    ) -> None:
        self._host, _, port = endpoint.rpartition(":")
        self._port = int(port)
        self._login = login
        self._trust = trust
