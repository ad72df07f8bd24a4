"""What becomes of the discovery token in an imported file: kept, or renewed.

Whether a token is fresh only its store can say; here it is judged by how it looks and
by what this panel knows. The store is asked before anything starts.
"""

from collections.abc import Collection
from dataclasses import replace
from enum import StrEnum

from clusters.core.compose.notes import ImportNote, quote_value
from clusters.core.compose.reading import ComposeImportResult
from clusters.core.errors import Problem
from clusters.core.meeting import DnsKind
from clusters.core.request import ClusterRequest, DiscoveryRequest, DiscoveryResources
from clusters.core.spec import BY_REGISTRY, BootstrapMode
from clusters.core.text import Text, say
from clusters.core.ticketing import find_store_by_url

FIELD = "discovery"


class TokenChoice(StrEnum):
    """What a person wants of the token in the file."""

    KEEP = "keep"
    RENEW = "renew"


def needs_renewal(result: ComposeImportResult, used: Collection[str] = ()) -> bool:
    """Whether the file has a token, or a place for one, that cannot be kept.

    `used` are URLs and tokens that are known not to be fresh any more.
    """
    named = result.discovery_url or result.discovery_token
    if not named:
        return False
    is_used = {result.discovery_url, result.discovery_token} & {*used} - {""}
    return bool(is_used) or not result.discovery_is_fresh_looking


def resolve_token(
    result: ComposeImportResult,
    choice: TokenChoice,
    resources: DiscoveryResources,
    used: Collection[str] = (),
) -> tuple[ClusterRequest | None, tuple[Problem, ...]]:
    """The request with its token settled, or why it cannot be kept."""
    request = result.request
    if request is None or not _has_token(request, result):
        return request, ()  # each attempt gets a fresh one, or needs none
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
    """A subnet that another cluster has now is left to it: the panel finds another, as
    long as it keeps the zone that names the addresses, too."""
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
    """A fresh token: from the store of the URL when it is one of this panel's, else
    from whichever fits; that of the public service is asked of the one configured."""
    if request.bootstrap == BootstrapMode.DISCOVERY_PUBLIC:
        return replace(request, discovery=DiscoveryRequest())
    name = _store_of(result, resources)
    return replace(request, discovery=DiscoveryRequest(store=name))


def _with_file_token(
    request: ClusterRequest, result: ComposeImportResult, resources: DiscoveryResources
) -> tuple[ClusterRequest, tuple[Problem, ...]]:
    """A v3 token says nothing of its store, and another store would not know it."""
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
    """Without the path, in which a place for a token may make the URL none."""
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
