"""Make text and settings safe to store: no secrets, valid Unicode, bounded size.

Callers leave secrets out. These rules catch those that users put in unexpected places.
"""

import math
import re
from collections.abc import Mapping
from typing import Any

REDACTED = "[redacted]"
MAX_TEXT_LENGTH = 300
MAX_ITEMS = 100
_MAX_DEPTH = 4
_MAX_SCANNED_LENGTH = 4096

_SECRET_NAME = re.compile(
    r"passw|passphrase|secret|credential|(access|private|api|ca)[-_.]?key$|token$",
    re.IGNORECASE,
)
# Any part of a URL but its scheme and host can be a secret: the user information, the
# path of a webhook or of a discovery token, the query.
_URL = re.compile(r"(?P<scheme>://)(?:\S*@)?(?P<host>[^\s/?#]*)(?P<rest>\S*)")
_USER_INFO = re.compile(r"(?<!\S)[^\s:/@]*:[^\s/@]+@")
_API_TOKEN = re.compile(r"pnl_[0-9a-f]{12,}")
_PEM = re.compile(r"-----BEGIN .*", re.DOTALL)
# The signature of a SAS token, and the key in a connection string
_AZURE_SECRET = re.compile(
    r"((?:(?<![\w/.-])|%26)sig(?:=|%3D)|AccountKey=)[^\s&;'\"]+", re.IGNORECASE
)
# PostgreSQL stores neither NUL nor surrogates; the others disguise text on a terminal.
_UNPRINTABLE = re.compile(
    r"[\x00-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069\ud800-\udfff]"
)


def redact_text(text: str, limit: int = MAX_TEXT_LENGTH) -> str:
    """Return one printable line of at most `limit` characters, without secrets."""
    if len(text) > _MAX_SCANNED_LENGTH:
        return REDACTED
    text = _API_TOKEN.sub(REDACTED, _PEM.sub(REDACTED, hide_azure_secrets(text)))
    text = _USER_INFO.sub("", _URL.sub(_keep_origin, text))
    text = _UNPRINTABLE.sub(lambda found: ascii(found[0])[1:-1], text)
    return text if len(text) <= limit else f"{text[: limit - 1]}…"


def has_azure_secret(text: str) -> bool:
    return bool(_AZURE_SECRET.search(text))


def hide_azure_secrets(text: str) -> str:
    return _AZURE_SECRET.sub(rf"\1{REDACTED}", text)


def _keep_origin(url: re.Match[str]) -> str:
    rest = url["rest"] if url["rest"] in {"", "/"} else "/…"
    # In `scheme://user:pass/word`, the part before the slash is no host.
    is_host = re.fullmatch(r"(\[[0-9a-fA-F:.]*\]|[^:]*)(:\d{1,5})?", url["host"])
    return f"://{url['host'] if is_host else REDACTED}{rest}"


def redact_settings(settings: Mapping[Any, Any], depth: int = 0) -> dict[str, Any]:
    """Return settings as JSON values, without those whose names suggest a secret."""
    result = {
        redact_text(str(name)): (
            REDACTED if _is_secret(str(name), value) else _redact(value, depth + 1)
        )
        for name, value in list(settings.items())[:MAX_ITEMS]
    }
    if len(settings) > MAX_ITEMS:
        result["…"] = len(settings) - MAX_ITEMS
    return result


def _is_secret(name: str, value: object) -> bool:
    return bool(value and not isinstance(value, bool) and _SECRET_NAME.search(name))


def _redact(value: object, depth: int) -> Any:
    is_finite = isinstance(value, float) and math.isfinite(value)  # JSON has no NaN
    if value is None or is_finite or isinstance(value, bool | int):
        return value
    if isinstance(value, bytes) or depth > _MAX_DEPTH:
        return REDACTED
    if isinstance(value, Mapping):
        return redact_settings(value, depth)
    if isinstance(value, list | tuple | set | frozenset):
        items = [_redact(item, depth + 1) for item in list(value)[:MAX_ITEMS]]
        return [*items, "…"] if len(value) > MAX_ITEMS else items
    return redact_text(str(value))
