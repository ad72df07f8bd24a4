"""The Django admin site, built on the same actions and queries as the web UI."""

from django.contrib import admin
from django.utils.translation import gettext_lazy as _
from django.utils.translation import gettext_noop

from clusters.admin import (
    clusters,
    discovery_tokens,
    history,
    hosts,
    operations,
    places,
    seen,
    snapshots,
    stores,
    tokens,
    users,
)

__all__ = [
    "clusters",
    "discovery_tokens",
    "history",
    "hosts",
    "operations",
    "places",
    "seen",
    "snapshots",
    "stores",
    "tokens",
    "users",
]

# Strings that Django's admin templates use but its translation catalogs lack.
gettext_noop("Model name")
gettext_noop("Add link")
gettext_noop("Change or view list link")

admin.site.site_header = _("etcdpanel administration")
admin.site.site_title = _("etcdpanel")
admin.site.index_title = _("Site administration")
