"""The filters and the order of a list of leases."""

import re
from collections.abc import Iterable
from dataclasses import dataclass, replace
from operator import attrgetter

from clusters.core.keyspace.leases import lease_to_text, normalize_lease
from clusters.core.keyspace.limits import MAX_TTL_SECONDS
from clusters.core.keyspace.parameters import check_number, field_error, parse_prefix
from clusters.core.keyspace.results import Lease
from clusters.core.text import say

KEY_FILTERS = ("any", "with", "without")
SORTS = ("id", "ttl", "-ttl", "granted_ttl", "-granted_ttl", "key_count", "-key_count")
_PART_OF_ID = re.compile(r"[0-9a-fA-F]{0,16}")


@dataclass(frozen=True, kw_only=True, slots=True)
class LeaseQuery:
    """The leases whose ID contains `id`, and that have a key with `key_prefix`.

    The bounds are those of the granted TTL in seconds; 0 is none. `sort` names a field
    of `Lease`, after a minus for descending order.
    """

    id: str = ""
    key_prefix: str = ""
    keys: str = "any"
    min_ttl: int = 0
    max_ttl: int = 0
    sort: str = "id"

    @property
    def needs_details(self) -> bool:
        """Whether the IDs alone do not tell which leases are on a page."""
        return replace(self, id="") != ALL_LEASES

    @property
    def _part_of_id(self) -> str:
        return normalize_lease(self.id).lower()

    def select_ids(self, ids: Iterable[int]) -> list[int]:
        """Filter and sort IDs. Up to 16 digits may be hexadecimal or decimal."""
        part = self._part_of_id
        matches = (x for x in ids if part in lease_to_text(x) or self.id == str(x))
        return sorted(matches, key=lease_to_text)

    def validate(self) -> None:
        if not _PART_OF_ID.fullmatch(self._part_of_id):
            text = say(
                "Give up to 16 hexadecimal digits of a lease ID, or the whole ID in "
                "decimal."
            )
            raise field_error("id", "invalid", text)
        parse_prefix(self.key_prefix, "key_prefix")
        check_number(self.max_ttl, "max_ttl", high=MAX_TTL_SECONDS)
        check_number(self.min_ttl, "min_ttl", high=MAX_TTL_SECONDS)
        if 0 < self.max_ttl < self.min_ttl:
            text = say("The minimum TTL must not exceed the maximum.")
            raise field_error("min_ttl", "out_of_range", text)
        for field, choices in (("keys", KEY_FILTERS), ("sort", SORTS)):
            if getattr(self, field) not in choices:
                text = say(
                    "The parameter {name} must be one of {choices}.",
                    name=field,
                    choices=", ".join(choices),
                )
                raise field_error(field, "invalid", text)

    def select(self, leases: Iterable[Lease]) -> list[Lease]:
        """Filter and sort leases that list only their keys with the prefix."""
        matches = (
            lease
            for lease in leases
            if (lease.keys or not self.key_prefix)
            and self.keys in {"any", "with" if lease.key_count else "without"}
            and self.min_ttl <= lease.granted_ttl <= (self.max_ttl or MAX_TTL_SECONDS)
        )
        field = self.sort.removeprefix("-")
        return sorted(matches, key=attrgetter(field), reverse=field != self.sort)


ALL_LEASES = LeaseQuery()
