"""Lead from the create form to a new discovery store and back, keeping the input."""

from urllib.parse import parse_qs, urlencode

from django.http import HttpRequest
from django.urls import reverse

from clusters.core.request import StoreRequest

# The store form's parameter that holds the create form's values, as a query string.
CLUSTER_FORM = "cluster_form"


def store_form_url(cluster_form: str, **defaults: str) -> str:
    query = {name: value for name, value in defaults.items() if value}
    return reverse("store_new", query={**query, CLUSTER_FORM: cluster_form})


def cluster_form_url(
    cluster_form: str, operation_id: str = "", store: StoreRequest | None = None
) -> str:
    """Return the URL of the create form, which follows the operation of its store."""
    values = parse_qs(cluster_form) | {"making": [operation_id]}
    if store:
        values["bootstrap"] = [f"discovery_{store.protocol}"]
        values["discovery.store"] = [store.name]
    return f"{reverse('cluster_create')}?{urlencode(values, doseq=True)}#discovery"


def return_from_store(
    request: HttpRequest,
    cluster_form: str,
    operation_id: str,
    store: StoreRequest | None = None,
) -> str:
    """Return that URL, and keep it in the session for the operation's page."""
    url = cluster_form_url(cluster_form, operation_id, store)
    request.session[CLUSTER_FORM] = {operation_id: url}
    return url


def find_cluster_form_url(request: HttpRequest, operation_id: str) -> str:
    """Return the URL of the create form that started a store's operation, if any."""
    return str(request.session.get(CLUSTER_FORM, {}).get(operation_id, ""))
