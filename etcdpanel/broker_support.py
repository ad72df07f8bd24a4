"""Which brokers the panel supports. Celery accepts more than live reads do."""

from urllib.parse import parse_qs

from etcdpanel import env

_CERT_REQS = ("required", "optional", "none")
_SUPPORTED_SCHEMES = frozenset({"redis", "rediss", "redis+socket", "unix", "memory"})


def unsupported_broker_warning(url: str) -> str:
    """Return a warning that does not repeat the URL's password, or "" for none."""
    scheme, separator, _ = url.partition("://")
    if not separator or scheme in _SUPPORTED_SCHEMES:
        return ""
    return (
        f"ETCDPANEL_REDIS_URL begins with {scheme}://, which is not supported: the "
        "panel cannot show keys or members' logs. Use redis:// or rediss://; with "
        "Sentinel, give an address that always leads to the primary."
    )


def require_verification(url: str) -> str:
    """Make a `rediss://` URL verify the server, unless it sets `ssl_cert_reqs`.

    Celery verifies nothing if that option is missing or has an unknown value.
    """
    if not url.lower().startswith("rediss://"):
        return url
    address, _, query = url.partition("?")
    given = parse_qs(query).get("ssl_cert_reqs")
    if not given:
        return f"{address}?ssl_cert_reqs=required" + (f"&{query}" if query else "")
    if not set(given) <= {*_CERT_REQS, *(f"CERT_{v.upper()}" for v in _CERT_REQS)}:
        env.raise_invalid(
            "ssl_cert_reqs in ETCDPANEL_REDIS_URL must be required, optional or none"
        )
    return url
