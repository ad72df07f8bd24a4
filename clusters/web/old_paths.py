"""Page paths of earlier releases, kept as aliases of the current ones."""

from collections.abc import Iterable

from django.urls import URLPattern, path

_CLUSTER = "clusters/<slug:name>"
# The old path of each renamed page, by its URL name.
OLD_PATHS = {
    "cluster_login": f"{_CLUSTER}/login/",
    "cluster_login_forget": f"{_CLUSTER}/login/forget/",
    "cluster_align": f"{_CLUSTER}/align/",
    "hands_off": f"{_CLUSTER}/hands-off/",
    "member_lead": f"{_CLUSTER}/members/<str:member>/lead/",
    "snapshot_prove": "snapshots/<uuid:snapshot_id>/prove/",
    "places": "places/",
    "place_new": "places/new/",
    "place_key": "places/<slug:name>/key/",
    "place_look": "places/<slug:name>/look/",
    "place_remove": "places/<slug:name>/remove/",
    "store_look": "stores/<slug:name>/look/",
    "token_burn": "tokens/<uuid:token_id>/burn/",
    "operation_take_back": "operations/<uuid:operation_id>/take-back/",
}


def old_paths(patterns: Iterable[URLPattern]) -> list[URLPattern]:
    """Return an unnamed alias for each renamed pattern.

    An alias calls the same view instead of redirecting, so that a POST works too.
    """
    current = {pattern.name: pattern for pattern in patterns}
    return [
        path(route, current[name].callback, current[name].default_args)
        for name, route in OLD_PATHS.items()
    ]
