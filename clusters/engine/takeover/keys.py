"""Find the saved CA keys that signed the certificates of a cluster's members."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from clusters.core.errors import Problem
from clusters.core.members.adoption import FoundMember
from clusters.core.observed import RunState
from clusters.core.text import say
from clusters.core.tls.files import PEER_FILE, SERVER_FILE
from clusters.core.tls_state import NO_TLS, TlsMode, TlsState
from clusters.drivers.base import Driver
from clusters.models import CertificateAuthority, KeyCopy
from clusters.models.key_backups import build_authority, saved_backups
from clusters.pki.key_backup import AuthorityKeys, KeyBackup


@dataclass(frozen=True, kw_only=True, slots=True)
class MatchedKeys:
    """The copy that fits the most members, and their issuers by instance ID.

    `destinations` are those that have any keys under the cluster's name.
    """

    destinations: tuple[str, ...] = ()
    copy: KeyCopy | None = None
    backup: KeyBackup | None = None
    issuers: Mapping[str, int]

    @property
    def authorities(self) -> list[CertificateAuthority]:
        """Return unsaved rows, with which the members can be probed."""
        return list(
            map(build_authority, self.backup.authorities if self.backup else ())
        )

    def state_of(self, found: FoundMember) -> TlsState:
        mode = found.config.tls_mode
        if mode == TlsMode.OFF:
            return NO_TLS
        if self.backup is None:
            return TlsState(mode=mode)
        issuer = self.issuers.get(found.instance.id, self.backup.issuer)
        return replace(self.backup.state, mode=mode, issuer=issuer)

    def find_problems(self, name: str, members: Sequence[FoundMember]) -> list[Problem]:
        """Return why the keys are unusable. A stopped member gets new files anyway."""
        unmatched = [
            found.instance.member
            for found in members
            if found.config.tls_mode != TlsMode.OFF
            and found.instance.id not in self.issuers
            and (self.backup is None or found.instance.state == RunState.RUNNING)
        ]
        if not unmatched:
            return []
        if not self.destinations:
            text = say(
                "{name} uses TLS, and no destination has its CA keys. Add the "
                "destination that the other panel approved for them, and try again "
                "when it is listed as usable.",
                name=name,
            )
            return [Problem(field="name", code="ca_keys_missing", text=text)]
        text = say(
            "The CA keys of {name} at {destinations} did not sign the certificates of "
            "{members}. Add a destination that has the current keys.",
            name=name,
            destinations=", ".join(self.destinations),
            members=", ".join(unmatched),
        )
        return [Problem(field="name", code="ca_keys_mismatch", text=text)]


def match_keys(
    name: str, members: Sequence[FoundMember], drivers: Mapping[str, Driver]
) -> MatchedKeys:
    """Compare the members' files with each copy; the newest wins among equals."""
    with_tls = [found for found in members if found.config.tls_mode != TlsMode.OFF]
    saved = [pair for pair in saved_backups() if with_tls and pair[1].cluster == name]
    certificates = {
        found.instance.id: [
            drivers[found.host].read_certificate(found.instance.id, file)
            for file in (SERVER_FILE, PEER_FILE)
        ]
        for found in (with_tls if saved else ())
    }
    destinations = tuple(sorted({copy.place.name for copy, _ in saved}))
    best = MatchedKeys(destinations=destinations, issuers={})
    for copy, backup in saved:
        issuers = {
            instance_id: keys.generation
            for instance_id, pair in certificates.items()
            for keys in backup.authorities
            if _has_signed(keys, *pair)
        }
        if len(issuers) > len(best.issuers):
            best = replace(best, copy=copy, backup=backup, issuers=issuers)
    return best


def _has_signed(keys: AuthorityKeys, server: str, peer: str) -> bool:
    from clusters.pki.inspection import is_issued_by

    pairs = ((server, keys.client_certificate), (peer, keys.peer_certificate))
    try:
        return all(is_issued_by(certificate, ca) for certificate, ca in pairs)
    except ValueError:  # a file is missing or damaged
        return False
