"""The TLS keys of one cluster, as they are stored at a destination.

The format is described in docs/reference/backup-formats.md.
"""

import hashlib
import json
import re
from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, field, fields, replace
from datetime import datetime
from itertools import chain
from typing import Any, Self

from clusters.core.tls_state import TlsMode, TlsState

FORMAT = 1
_SERIAL = re.compile(r"[0-9a-f]{1,40}")
# Of a certificate of which only the revocation is known
UNKNOWN_NAME = "unknown"
_MAX_NAME, _MAX_USER, _MAX_GENERATION = 64, 150, 2**30


@dataclass(frozen=True, kw_only=True, slots=True)
class CertificateRecord:
    """The record of a client certificate. Times are ISO 8601 with an offset."""

    name: str
    for_gateway: bool
    serial: str
    certificate: str
    expires_at: str
    created_by: str
    created_at: str
    revoked_by: str
    revoked_at: str

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        read = cls(**_typed_fields(cls, stored))
        times = (read.expires_at, read.created_at, *filter(None, [read.revoked_at]))
        _require(
            _SERIAL.fullmatch(read.serial),
            len(read.name) <= _MAX_NAME,
            max(len(read.created_by), len(read.revoked_by)) <= _MAX_USER,
            *(datetime.fromisoformat(time).tzinfo for time in times),
        )
        return read


@dataclass(frozen=True, kw_only=True, slots=True)
class AuthorityKeys:
    """One generation of CAs in PEM format, and the client certificates it issued."""

    generation: int
    is_supplied: bool
    client_certificate: str
    peer_certificate: str
    client_key: str = field(repr=False)
    peer_key: str = field(repr=False)
    issued: tuple[CertificateRecord, ...] = ()

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        issued = tuple(map(CertificateRecord.from_json, stored["issued"]))
        read = cls(**_typed_fields(cls, stored), issued=issued)
        _require(0 < read.generation < _MAX_GENERATION)
        return read

    def with_records_of(self, others: Iterable[AuthorityKeys]) -> Self:
        """Add what other copies of this CA issued. A revocation is never lost."""
        same = (o for o in others if o.client_certificate == self.client_certificate)
        by_serial: dict[str, CertificateRecord] = {}
        for record in chain(self.issued, *(other.issued for other in same)):
            known = by_serial.get(record.serial)
            if known is None or (record.revoked_at and not known.revoked_at):
                by_serial[record.serial] = record
        return replace(self, issued=tuple(by_serial.values()))


@dataclass(frozen=True, kw_only=True, slots=True)
class KeyBackup:
    """The CAs that a cluster trusts; `issuer` signs its members' certificates."""

    cluster: str
    cluster_uuid: str
    issuer: int
    server_names: tuple[str, ...]
    authorities: tuple[AuthorityKeys, ...]

    @property
    def state(self) -> TlsState:
        """Return the TLS state of a cluster that is restored with these CAs."""
        trusted = tuple(authority.generation for authority in self.authorities)
        return TlsState(mode=TlsMode.ON, trusted=trusted, issuer=self.issuer)

    @property
    def peer_cas(self) -> set[str]:
        """Return the peer CAs, which identify the generations."""
        return {authority.peer_certificate for authority in self.authorities}

    def digest(self) -> str:
        canonical = json.dumps(self.as_json(), sort_keys=True)
        return hashlib.sha256(canonical.encode()).hexdigest()

    def with_records_of(self, others: Iterable[KeyBackup]) -> Self:
        """Add the certificates and revocations of clusters that had the same CAs."""
        known = [authority for other in others for authority in other.authorities]
        merged = (authority.with_records_of(known) for authority in self.authorities)
        return replace(self, authorities=tuple(merged))

    def with_revocations(self, revoked: Mapping[str, str], expires_at: str) -> Self:
        """Add revocations of which only the serials and the ISO times are known.

        A certificate without a record may be of any of the CAs, so each gets one.
        """
        known = {r.serial for keys in self.authorities for r in keys.issued}
        unknown = [
            CertificateRecord(
                name=UNKNOWN_NAME,
                for_gateway=False,
                serial=serial,
                certificate="",
                expires_at=expires_at,
                created_by="",
                created_at=at,
                revoked_by="",
                revoked_at=at,
            )
            for serial, at in revoked.items()
            if serial not in known
        ]

        def revoke(record: CertificateRecord) -> CertificateRecord:
            at = record.revoked_at or revoked.get(record.serial, "")
            return replace(record, revoked_at=at)

        authorities = (
            replace(keys, issued=(*map(revoke, keys.issued), *unknown))
            for keys in self.authorities
        )
        return replace(self, authorities=tuple(authorities))

    def as_json(self) -> dict[str, Any]:
        return {"format": FORMAT, **asdict(self)}

    @classmethod
    def from_json(cls, stored: Mapping[str, Any]) -> Self:
        """Parse an untrusted backup; raise ValueError if it is invalid."""
        try:
            read = cls(
                **_typed_fields(cls, stored),
                server_names=tuple(map(str, stored["server_names"])),
                authorities=tuple(map(AuthorityKeys.from_json, stored["authorities"])),
            )
        except (KeyError, TypeError) as error:
            raise ValueError("no backup of TLS keys") from error
        trusted = read.state.trusted
        _require(
            stored.get("format") == FORMAT,
            read.issuer in trusted,
            list(trusted) == sorted(set(trusted)),
        )
        return read


def _typed_fields(cls: type, stored: Mapping[str, Any]) -> dict[str, Any]:
    """Return the values of a dataclass's scalar fields, after checking their types."""
    types = {one.name: one.type for one in fields(cls) if one.type in {str, int, bool}}
    _require(*(type(stored[name]) is kind for name, kind in types.items()))
    return {name: stored[name] for name in types}


def _require(*conditions: object) -> None:
    if not all(conditions):
        raise ValueError("no backup of TLS keys")
