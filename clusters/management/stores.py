"""Tables of discovery stores and of their tokens."""

from collections.abc import Sequence

from django.utils.translation import gettext as _

from clusters.core.health.status import ClusterState
from clusters.management.tables import format_table
from clusters.queries import StoreRow, TokenRow
from clusters.queries.codes import translate_code

_BUSY = (ClusterState.CREATING, ClusterState.DELETING)


def store_table(stores: Sequence[StoreRow]) -> list[str]:
    headings = (
        _("NAME"),
        _("PROTOCOL"),
        _("STATUS"),
        _("HOST"),
        _("VERSION"),
        _("MEMBER URL"),
        _("PANEL URL"),
        _("UNUSED TOKENS"),
    )
    return format_table([headings, *map(_store_row, stores)])


def token_table(tokens: Sequence[TokenRow]) -> list[str]:
    headings = (
        _("STATE"),
        _("STORE OR SERVICE"),
        _("REGISTERED"),
        _("CLUSTER"),
        _("CREATED"),
        _("URL OR TOKEN"),
    )
    return format_table([headings, *map(_token_row, tokens)])


def format_store_status(store: StoreRow) -> str:
    if store.verdict is not None and store.verdict.state in _BUSY:
        return translate_code(store.verdict.state)
    return usable_label(usable=store.usable)


def usable_label(*, usable: bool | None) -> str:
    """Return the status label; None means not checked yet."""
    if usable is None:
        return translate_code("unknown")
    return translate_code("usable" if usable else "unusable")


def _store_row(store: StoreRow) -> tuple[str, ...]:
    return (
        store.name,
        store.protocol,
        format_store_status(store),
        store.host or "-",
        store.version or "-",
        store.member_url,
        store.panel_url,
        str(store.fresh_tokens),
    )


def _token_row(token: TokenRow) -> tuple[str, ...]:
    registered = _("%(count)s of %(size)s") % {
        "count": len(token.registrations),
        "size": token.size,
    }
    names = ", ".join(row.name for row in token.registrations)
    return (
        translate_code(token.state),
        token.place,
        f"{registered}: {names}" if names else registered,
        token.cluster or "-",
        f"{token.created_at:%Y-%m-%d %H:%M:%S}",
        token.address or "-",
    )
