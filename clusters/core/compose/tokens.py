"""Decision whether an imported file's discovery token is kept or renewed.

Only the store knows whether a token is unused. This module judges by the token's form
and the panel's records; the store is checked before anything starts.
"""

from collections.abc import Collection
from dataclasses import replace
from enum import StrEnum

from clusters.core.compose.importer import ComposeImportResult
from clusters.core.compose.notes import ImportNote, quote_value
from clusters.core.discovery.builder import find_store_by_url
from clusters.core.discovery_config import DnsKind
from clusters.core.errors import Problem
from clusters.core.request import ClusterRequest, DiscoveryRequest, DiscoveryResources
from clusters.core.spec import BY_REGISTRY, BootstrapMode
from clusters.core.text import Text, say

FIELD = "discovery"


class TokenChoice(StrEnum):
    """The user's choice for the token in the file."""

    KEEP = "keep"
    RENEW = "renew"


def needs_renewal(result: ComposeImportResult, used: Collection[str] = ()) -> bool:
    """Return whether the file has a placeholder or a token that cannot be reused.

    `used` are the URLs and tokens that are known to be spent.
    """
    named = result.discovery_url or result.discovery_token
    if not named:
        return False
    is_used = {result.discovery_url, result.discovery_token} & {*used} - {""}
    return bool(is_used) or not result.discovery_appears_unused


def resolve_token(
    result: ComposeImportResult,
    choice: TokenChoice,
    resources: DiscoveryResources,
    used: Collection[str] = (),
) -> tuple[ClusterRequest | None, tuple[Problem, ...]]:
    """Return the request with the choice applied, and any resulting problems."""
    request = result.request
    if request is None or not _has_token(request, result):
        return request, ()  # a token is generated later, if needed
    if choice == TokenChoice.RENEW:
        return _with_new_token(request, result, resources), ()
    if needs_renewal(result, used):
        return request, (_spent_token_problem(result),)
    return _with_file_token(request, result, resources)


def _has_token(request: ClusterRequest, result: ComposeImportResult) -> bool:
    named = result.discovery_url or result.discovery_token
    return bool(named) and BootstrapMode(request.bootstrap) in BY_REGISTRY


def resolve_subnet(
    result: ComposeImportResult, resources: DiscoveryResources
) -> ComposeImportResult:
    """Drop a subnet that another cluster uses, so that a free one is chosen.

    This applies only if the panel manages the DNS zone with the members' addresses.
    """
    request = result.request
    discovery = request.discovery if request else None
    if (
        request is None
        or discovery is None
        or discovery.subnet not in {*resources.subnets}
    ):
        return result
    if discovery.dns != DnsKind.MANAGED:
        return result
    text = say(
        "Another cluster uses the subnet {subnet}. The panel will choose a free one.",
        subnet=discovery.subnet,
    )
    line = ImportNote(services=(), key="discovery", text=text)
    return replace(
        result,
        request=replace(request, discovery=replace(discovery, subnet="", addresses=())),
        changed=(*result.changed, line),
    )


def _with_new_token(
    request: ClusterRequest, result: ComposeImportResult, resources: DiscoveryResources
) -> ClusterRequest:
    """Request a new token.

    It comes from the URL's store if the panel knows it, else from any suitable store.
    Public tokens come from the configured service.
    """
    if request.bootstrap == BootstrapMode.DISCOVERY_PUBLIC:
        return replace(request, discovery=DiscoveryRequest())
    name = _store_of(result, resources)
    return replace(request, discovery=DiscoveryRequest(store=name))


def _with_file_token(
    request: ClusterRequest, result: ComposeImportResult, resources: DiscoveryResources
) -> tuple[ClusterRequest, tuple[Problem, ...]]:
    """Keep the file's token. A v3 token is valid only in its store, so find that."""
    if request.bootstrap != BootstrapMode.DISCOVERY_V3:
        return request, ()
    name = request.discovery.store or _store_of(result, resources)
    if name:
        return replace(request, discovery=replace(request.discovery, store=name)), ()
    text = say(
        "{endpoints} is not a discovery store in this panel. Add it as an external "
        "store, or use a new token.",
        endpoints=quote_value(result.discovery_endpoints),
    )
    return request, (_problem("compose_store_unknown", text),)


def _store_of(result: ComposeImportResult, resources: DiscoveryResources) -> str:
    urls = (result.discovery_url, *result.discovery_endpoints)
    stores = (
        find_store_by_url(_origin(url), resources) for url in urls if "://" in url
    )
    return next((store.name for store in stores if store is not None), "")


def _origin(url: str) -> str:
    """Strip the path, where a token placeholder could make the URL invalid."""
    scheme, _, rest = url.partition("://")
    return f"{scheme}://{rest.partition('/')[0]}"


def _spent_token_problem(result: ComposeImportResult) -> Problem:
    text = say(
        "“{value}” does not contain an unused token. Use a new one.",
        value=quote_value(result.discovery_url or result.discovery_token),
    )
    return _problem("discovery_not_fresh", text)


def _problem(code: str, text: Text) -> Problem:
    return Problem(field=FIELD, code=code, text=text)
