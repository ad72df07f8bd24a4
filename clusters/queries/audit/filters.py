"""Parse the audit log's filters, which are the same in every interface."""

import uuid
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime

from django.db.models import F, Func, Q, TextField, Value
from django.db.models.fields.json import KT
from django.db.models.functions import Cast, Coalesce, Left, Length
from django.db.models.lookups import Exact

from clusters.core.audit.redaction import MAX_TEXT_LENGTH, redact_text
from clusters.core.errors import Problem, SpecError, field_error
from clusters.core.text import say
from clusters.models.audit import Outcome
from clusters.models.operation import Via
from clusters.queries.times import TimeError, read_time

FILTER_NAMES = (
    *("user", "cluster", "action", "target"),
    *("outcome", "interface", "since", "until"),
)
MAX_FILTER_LENGTH = MAX_TEXT_LENGTH
# The public names of the interfaces
INTERFACES = {
    "web": Via.FORM,
    "admin": Via.ADMIN,
    "rest": Via.REST,
    "command": Via.COMMAND,
}


@dataclass(frozen=True, kw_only=True, slots=True)
class AuditFilter:
    """Which entries to list. An empty field matches all; both times are inclusive.

    `cluster` is a UUID, or a name, which also matches deleted clusters that had it.
    `action` is a full name, or only the subject before its dot.
    `target` is a full name, or a prefix followed by `*`.
    """

    user: str = ""
    cluster: str = ""
    action: str = ""
    target: str = ""
    outcome: str = ""
    interface: str = ""
    since: datetime | None = None
    until: datetime | None = None

    def as_condition(self) -> Q:
        is_subject = self.action and "." not in self.action
        lookups = {
            "user_name": self.user,
            "action": "" if is_subject else self.action,
            "action__startswith": f"{self.action}." if is_subject else "",
            "outcome": self.outcome,
            "via": INTERFACES.get(self.interface),
            "at__gte": self.since,
            "at__lte": self.until,
            "cluster_id" if _is_uuid(self.cluster) else "cluster_name": self.cluster,
        }
        condition = Q(**{name: value for name, value in lookups.items() if value})
        return condition & _match_target(self.target) if self.target else condition


def _match_target(pattern: str) -> Q:
    """Match the target, and the changes of a whole prefix that contains it."""
    text = redact_text(pattern.removesuffix("*"))  # as entries store it

    def matches(name: F | Func) -> Q:
        # Not `startswith`, which ignores case on SQLite.
        start = Left(name, Value(len(text))) if pattern.endswith("*") else name
        return Q(Exact(start, text))

    def overlaps(prefix: F | Func) -> Q:
        return matches(prefix) | Q(Exact(prefix, Left(Value(text), Length(prefix))))

    # An entry omits an empty prefix.
    written = Coalesce(KT("new__prefix"), Value(""), output_field=TextField())
    imported = overlaps(written) | overlaps(Cast(KT("new__renames"), TextField()))
    return (
        matches(F("target"))
        | Q(overlaps(F("target")), action="key.delete_prefix")
        | Q(imported, action="cluster.import_keys", outcome=Outcome.SUCCEEDED)
    )


def parse_filter(values: Mapping[str, str | None]) -> AuditFilter:
    """Return the filter that the values describe; raise SpecError if one is invalid."""
    given = {name: values.get(name) or "" for name in FILTER_NAMES}
    since, until = given.pop("since").strip(), given.pop("until").strip()
    given = {name: parse_text(name, value) for name, value in given.items()}
    return AuditFilter(
        user=given["user"],
        cluster=given["cluster"],
        action=given["action"],
        target=given["target"],
        outcome=parse_choice("outcome", given["outcome"], Outcome.values),
        interface=parse_choice("interface", given["interface"], INTERFACES),
        since=parse_time("since", since),
        until=parse_time("until", until, is_end=True),
    )


def parse_choice(field: str, value: str, choices: Collection[str]) -> str:
    if value and value not in choices:
        text = say("Choose one of: {choices}.", choices=", ".join(choices))
        raise SpecError([Problem(field=field, code="invalid_choice", text=text)])
    return value


def parse_text(field: str, value: str) -> str:
    if len(value) > MAX_FILTER_LENGTH or not value.isprintable():
        text = say("Use at most {most} printable characters.", most=MAX_FILTER_LENGTH)
        raise SpecError([Problem(field=field, code="invalid", text=text)])
    return value.strip()


def parse_time(field: str, value: str, *, is_end: bool = False) -> datetime | None:
    if not value:
        return None
    try:
        written = read_time(value, datetime.now(UTC))
    except TimeError as error:
        text = say(
            "Use a date such as 2030-01-31, or a time such as 2030-01-31T12:00Z."
        )
        raise field_error(field, "invalid", error.reason or text) from error
    return written.end if is_end else written.start


def _is_uuid(value: str) -> bool:
    try:
        return str(uuid.UUID(value)) == value.lower()
    except ValueError:
        return False
