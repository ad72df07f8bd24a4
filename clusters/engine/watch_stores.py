"""Observe discovery stores and their tokens, and store the result."""

from datetime import timedelta
from typing import Any

from django.db.models import Q
from django.utils import timezone

from clusters.core.concern import Code
from clusters.core.errors import BackendError
from clusters.core.meeting import StoreProtocol, StoreSeen
from clusters.core.ticketing import path_of
from clusters.engine import tickets, wiring
from clusters.engine.gone import apart
from clusters.engine.health.threads import network_call
from clusters.models import DiscoveryToken, Observation, Store
from clusters.models.discovery_token import TokenState

# How long a token is observed after members began to use it.
LONGEST_GATHERING = timedelta(days=1)
# Tokens whose registrations are read again at each look at a store.
_MOST_TOKENS = 50
_UNFIT = frozenset({Code.FOREIGN_PROCESS, Code.NO_SPACE, Code.CORRUPT})


def look_at(store_id: int) -> None:
    """One store, and who has registered under its tokens meanwhile."""
    store = Store.objects.select_related("cluster").filter(pk=store_id).first()
    if store is None:
        return
    if why := _why_unfit(store):
        Observation.keep("unusable", why, store=store)
        return
    try:
        registry = wiring.registry_of(store)
        with network_call():
            seen = registry.probe()
    except BackendError as error:
        Observation.keep("unusable", _why_not(error), store=store)
        return
    Observation.keep("usable", _facts(seen), store=store)
    _look_at_tokens(store)


def look_at_all() -> None:
    for store in Store.objects.all():
        with apart(store):
            look_at(store.pk)


def _facts(seen: StoreSeen) -> dict[str, Any]:
    return {"version": seen.version, "clock_ahead": seen.clock_ahead}


def _why_unfit(store: Store) -> dict[str, Any]:
    """Something may answer at a store of the panel's own that is not that store, or
    takes no tokens; whoever looks at its cluster knows."""
    seen = getattr(store.cluster, "observation", None)
    facts = seen.facts if seen else {}
    if facts.get("code") not in _UNFIT:
        return {}
    return {
        "code": f"store_{facts['code']}",
        "reason": facts["what"],
        "cure": facts["do"],
    }


def _why_not(error: BackendError) -> dict[str, Any]:
    return {
        "code": error.code,
        "reason": error.text.as_json(),
        "cure": error.advice.as_json(),
    }


def _look_at_tokens(store: Store) -> None:
    """Tokens that were given to scripts are used without the panel being told."""
    waits = Q(state__in=(TokenState.FRESH, TokenState.IN_USE))
    # Members that a script starts come one after another.
    came_lately = Q(
        state=TokenState.USED,
        operation=None,
        created_at__gt=timezone.now() - LONGEST_GATHERING,
    )
    rows = DiscoveryToken.objects.filter(waits | came_lately, store=store)
    registry = wiring.registry_of(store)
    is_v2 = store.protocol == StoreProtocol.V2
    for token in rows.order_by("-created_at")[:_MOST_TOKENS]:
        key = path_of(token.address) if is_v2 else token.address
        try:
            with network_call():
                seen = registry.inspect(key)
        except BackendError:
            return
        if seen is not None and seen.registrations:
            tickets.note(token, seen)
