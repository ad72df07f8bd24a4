"""Clusters with mutual TLS, built with only a driver."""

from dataclasses import dataclass, field, replace
from datetime import UTC, datetime

from clusters.core.etcd.access import Credentials, MemberAccess, Trust
from clusters.core.spec import MemberSpec
from clusters.core.tls import files
from clusters.core.tls.names import PANEL_COMMON_NAME, peer_names, server_names
from clusters.core.tls_state import INITIAL_TLS, TlsState
from clusters.etcd.compat import etcdrpc, open_client
from clusters.pki.certificates import KeyPair, Subject, create_ca, issue, sign_crl
from tests.drivers.sites import WRITE_SECONDS, Site


def now() -> datetime:
    return datetime.now(UTC)


def new_ca() -> KeyPair:
    return create_ca("test CA", now())


def trust_of(ca: KeyPair, common_name: str = PANEL_COMMON_NAME) -> Trust:
    pair = issue(ca, Subject(common_name=common_name), now())
    return Trust(roots=ca.certificate, cert=pair.certificate, key=pair.key)


def leaf_file(ca: KeyPair, names: tuple[str, ...], at: datetime | None = None) -> str:
    """Return a member's certificate followed by its key."""
    pair = issue(ca, Subject(names=names), at or now())
    return pair.certificate + pair.key


@dataclass
class TlsSite(Site):
    """A site whose members get their TLS files when they are created."""

    client_ca: KeyPair = field(default_factory=new_ca)
    peer_ca: KeyPair = field(default_factory=new_ca)

    def __post_init__(self) -> None:
        self.credentials = Credentials(
            trust=trust_of(self.client_ca), peer_trust=trust_of(self.peer_ca)
        )

    def access(self, name: str) -> MemberAccess:
        return replace(super().access(name), credentials=self.credentials)

    def make(self, member: MemberSpec, **changes) -> str:
        instance_id = super().make(member, **changes)
        self.driver.put_files(instance_id, self.files_of(member))
        return instance_id

    def files_of(self, member: MemberSpec) -> dict[str, str | bytes]:
        """Return the member's files, with new certificates."""
        names = server_names(self.spec, member)
        return {
            files.CLIENT_CA_FILE: self.client_ca.certificate,
            files.PEER_CA_FILE: self.peer_ca.certificate,
            files.CRL_FILE: sign_crl(self.client_ca, {}, now()),
            files.SERVER_FILE: leaf_file(self.client_ca, names),
            files.PEER_FILE: leaf_file(self.peer_ca, peer_names(self.spec, member)),
        }

    def client(self, member: MemberSpec):
        client = self.access(member.name).client
        trust = self.credentials.trust
        return open_client(client.host, client.port, WRITE_SECONDS, trust)

    def enable_authentication(self, member: MemberSpec) -> None:
        """Turn authentication on, with a root user that has no password."""
        user = etcdrpc.AuthUserAddRequest(name="root", options={"no_password": True})
        grant = etcdrpc.AuthUserGrantRoleRequest(user="root", role="root")
        with self.client(member) as client:
            auth = etcdrpc.AuthStub(client.channel)
            auth.UserAdd(user, timeout=WRITE_SECONDS)
            auth.RoleAdd(etcdrpc.AuthRoleAddRequest(name="root"), timeout=WRITE_SECONDS)
            auth.UserGrantRole(grant, timeout=WRITE_SECONDS)
            auth.AuthEnable(etcdrpc.AuthEnableRequest(), timeout=WRITE_SECONDS)


def with_tls(site: Site, state: TlsState = INITIAL_TLS) -> TlsSite:
    """Return the same cluster with TLS; clearing either site removes it."""
    return TlsSite(site.host_setup, replace(site.spec, tls=state), site.driver)
