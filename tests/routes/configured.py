"""The routes of the URL configuration."""

from django.urls import URLResolver, get_resolver


def routes(patterns, before=""):
    for pattern in patterns:
        route = before + str(pattern.pattern)
        if route == "admin/":  # tests/admin/test_roles.py covers the admin site
            continue
        if isinstance(pattern, URLResolver):
            yield from routes(pattern.url_patterns, route)
        else:
            yield route


ROUTES = list(routes(get_resolver().url_patterns))
