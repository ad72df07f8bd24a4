"""Create the discovery tokens that scripts request, and delete the keys of revoked
ones."""

import uuid
from contextlib import suppress

from clusters.core.addresses import read_url
from clusters.core.errors import BackendError
from clusters.core.meeting import StoreProtocol
from clusters.core.spec import ANY_ADDRESS
from clusters.core.ticketing import path_of, v2_url
from clusters.engine import wiring
from clusters.models import DiscoveryToken, Store
from clusters.models.discovery_token import TokenState


def settle(token_id: uuid.UUID) -> None:
    """Do what the state of a token requires; repeating it is harmless."""
    rows = DiscoveryToken.objects.select_related("store__cluster")
    token = rows.filter(pk=token_id).first()
    if token is None or token.store is None:
        return
    if token.state == TokenState.ASKED:
        _write(token, token.store)
    elif token.state == TokenState.BURNT:
        _forget(token, token.store)


def _write(token: DiscoveryToken, store: Store) -> None:
    """The key depends only on the token, so a second worker writes the same one."""
    key = token.pk.hex
    address = key
    if store.protocol == StoreProtocol.V2:
        address = v2_url(_outside(store, token.reached_as), key)
        key = path_of(address)
    try:
        wiring.registry_of(store).write_size(key, token.size)
    except BackendError as error:
        _end(token, state=TokenState.REFUSED, problem=error.text.as_json())
        return
    if not _end(token, state=TokenState.FRESH, address=address):
        _take_back(token, store, key)


def _take_back(token: DiscoveryToken, store: Store, key: str) -> None:
    """Remove the key when the request was given up meanwhile.

    Another worker may have written the same key in time; then it stays.
    """
    refused = DiscoveryToken.objects.filter(pk=token.pk, state=TokenState.REFUSED)
    if refused.exists():
        with suppress(BackendError):
            wiring.registry_of(store).delete_token(key)


def _forget(token: DiscoveryToken, store: Store) -> None:
    is_v2 = store.protocol == StoreProtocol.V2
    key = path_of(token.address) if is_v2 else token.address
    wiring.registry_of(store).delete_token(key)


def _outside(store: Store, reached_as: str) -> str:
    """The URL of a store for members outside the panel.

    It uses the published port and, if the store listens on all addresses, the hostname
    by which the client reached the panel.
    """
    address = read_url(store.to_offer().panel_url)
    if address is None:
        return store.member_url
    is_open = store.cluster is not None and store.cluster.bind_address == ANY_ADDRESS
    host = reached_as if reached_as and is_open else address.host
    return f"http://{host}:{address.port}"


def _end(token: DiscoveryToken, **changes: object) -> bool:
    """False when the token is no longer requested."""
    asked = DiscoveryToken.objects.filter(pk=token.pk, state=TokenState.ASKED)
    return asked.update(**changes) > 0
