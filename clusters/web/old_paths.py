"""Page paths of earlier releases, kept as aliases of the current ones."""

from collections.abc import Iterable

from django.urls import URLPattern, path

from clusters.core.old_names import OLD_PATHS


def old_paths(patterns: Iterable[URLPattern]) -> list[URLPattern]:
    """Return an unnamed alias for each renamed pattern.

    An alias calls the same view instead of redirecting, so that a POST works too.
    """
    current = {pattern.name: pattern for pattern in patterns}
    return [
        path(route, current[name].callback, current[name].default_args)
        for name, route in OLD_PATHS.items()
    ]
