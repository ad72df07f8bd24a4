"""Export keys with their values, at one revision."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import NamedTuple

from django.views.decorators.debug import sensitive_variables

from clusters.actions.audit.entries import build_entry, save_if_possible
from clusters.actions.key_requests import request_once
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.submission import Actor
from clusters.core.errors import PanelError, Problem, advisory_problem, warning_problem
from clusters.core.keyspace.encoding import NUL, key_to_text, prefix_end
from clusters.core.keyspace.export_formats import ExportFormat
from clusters.core.keyspace.parameters import field_error, parse_key, parse_prefix
from clusters.core.keyspace.results import ExportPart
from clusters.core.keyspace.wire import KeyRequest
from clusters.core.text import Text, quote, say
from clusters.models.audit import AuditEntry, Outcome

_ACTION = "key.export"


class KeyExport(NamedTuple):
    """An export that has begun. `chunks` reads on, and may raise PanelError.

    So far it is audited as started. Pass the chunks on inside `with delivering():`,
    which records that it succeeded, or failed with a PanelError.
    """

    revision: int
    total: int
    chunks: Iterator[bytes]
    delivering: Callable[[], AbstractContextManager[None]]

    def download(self) -> Iterator[bytes]:
        """Yield the chunks; the export has succeeded once the last one is taken."""
        with self.delivering():
            yield from self.chunks


@sensitive_variables()
@action(_ACTION, Policy.READ_VALUES, cluster="name", target="prefix")
def export_prefix(
    actor: Actor,
    name: str,
    prefix: str = "",
    file_format: ExportFormat = ExportFormat.ETCDCTL,
    *,
    is_key: bool = False,
) -> KeyExport:
    """Export the keys with a prefix, or with `is_key` only the key of that name."""
    cluster = find_cluster(name)
    start = parse_key(prefix) if is_key else parse_prefix(prefix)

    def read(cursor: str) -> ExportPart:
        return request_once(
            cluster,
            KeyRequest.EXPORT,
            ExportPart,
            prefix=start,
            end=start + NUL if is_key else prefix_end(start),
            cursor=cursor,
            file_format=file_format,
        )

    def stream(part: ExportPart) -> Iterator[bytes]:
        yield part.text.encode()
        while part.cursor:
            try:
                part = read(part.cursor)
            except PanelError as error:  # a YAML map would look complete
                yield f"\n@ This export is incomplete. {error}\n".encode()
                raise
            yield part.text.encode()

    def describe(outcome: Outcome, code: str = "") -> AuditEntry:
        entry = build_entry(actor, _ACTION, target=key_to_text(start), cluster=cluster)
        entry.outcome, entry.code = outcome, code
        entry.new = {"revision": first.revision, "count": first.total}
        return entry

    @contextmanager
    def delivering() -> Iterator[None]:
        try:
            yield
        except PanelError as error:
            save_if_possible(describe(Outcome.FAILED, error.code))
            raise
        save_if_possible(describe(Outcome.SUCCEEDED))

    first = read("")
    _refuse_wildcard("" if first.total or is_key else prefix)
    describe(Outcome.STARTED).save()  # no key is given out without this entry
    return KeyExport(first.revision, first.total, stream(first), delivering)


def empty_export_warning(prefix: str, replaced_file: str = "") -> Problem:
    """Say that an export has no keys. To replace a file, that must be accepted."""
    text = _describe_no_keys(prefix)
    if not replaced_file:
        return advisory_problem("prefix", "export_empty", text)
    text = say(
        "{why} The empty export would replace the file {path}.",
        why=text,
        path=replaced_file,
    )
    return warning_problem("prefix", "export_empty", text)


def _describe_no_keys(prefix: str) -> Text:
    if not prefix:
        return say("The cluster has no keys.")
    return say("No key has the prefix {prefix}.", prefix=quote(prefix, 200))


def _refuse_wildcard(prefix: str) -> None:
    """Raise SpecError if a prefix that no key has was meant as a pattern."""
    if "*" not in prefix:
        return
    text = say(
        "{none} An asterisk is no wildcard: the prefix '{meant}' covers all keys that "
        "begin with it. If the keys contain an asterisk, write it as {escape}.",
        none=_describe_no_keys(prefix),
        meant=quote(prefix.partition("*")[0], 200),
        escape=r"\x2a",
    )
    raise field_error("prefix", "no_such_key", text)
