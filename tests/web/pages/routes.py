"""A URL for each route of the URL configuration that may serve a page."""

import re

from django.apps import apps
from django.contrib import admin
from django.contrib.admin.utils import quote

from clusters.core.old_names import OLD_PATHS
from tests.routes.configured import ROUTES, routes

_PARAMETER = re.compile(r"<(?:\w+:)?(\w+)>")
_NO_PAGE = re.compile(
    "|".join(
        (
            # For programs and scripts
            r"api/v1/(?!docs/).*|new/?|metrics|healthz|admin/(autocomplete|jsi18n)/",
            # Downloads
            r".*/(keys/download/|<str:file>|ca\.crt)",
            # Redirects
            r"i18n/setlang/|accounts/oidc/callback/|admin/.*(object_id>/|<url>.*)",
        )
    )
)
# The value of `name`, by the first segment of the route.
_NAMES = {
    "clusters": "shop-eu",
    "hosts": "rack-1",
    "destinations": "s3-eu",
    "stores": "store-v2",
}
_VALUES = {
    "member": "etcd2",
    "form": "compose",
    "file": "compose.yml",
    "rule": "slow_disk",
    "path": "guides/incidents/",
    "code": "no_offsite_backup",
}


def page_routes():
    """Return the routes, except those that serve no page of their own."""
    return [
        route.replace("^", "")
        for route in (*ROUTES, *routes(admin.site.urls[0], "admin/"))
        if not _NO_PAGE.fullmatch(route) and route not in OLD_PATHS.values()
    ]


def sample_url(route, values):
    """Return the route's URL; LookupError says which value is missing."""
    if "(?P" in route:
        raise LookupError("it is a regular expression")
    section, *rest = route.split("/")
    known = _VALUES | values
    if section in _NAMES:
        known["name"] = _NAMES[section]
    if "<path:object_id>" in route:
        row = _first_row(apps.get_model(*rest[:2]))
        if row is None:
            raise LookupError(f"store a {rest[1]} in tests/web/pages/rows/")
        known["object_id"] = quote(row.pk)
    if unknown := set(_PARAMETER.findall(route)) - known.keys():
        raise LookupError(f"return a value for {sorted(unknown)} from store_rows")
    return "/" + _PARAMETER.sub(lambda found: str(known[found[1]]), route)


def _first_row(model):
    """Return the same row in every run, which the order of random IDs would not."""
    fields = {field.name for field in model._meta.fields}
    order = [name for name in ("created_at", "taken_at", "name") if name in fields]
    return model.objects.order_by(*order, "pk").first()
