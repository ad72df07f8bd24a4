"""Typed access to environment variables that fails loudly on invalid values.

Django is imported only to raise an error, because the launcher also reads its settings
here and must stay small.
"""

import io
import os
import re
from pathlib import Path
from typing import NoReturn


def raise_invalid(message: str) -> NoReturn:
    """Raise ImproperlyConfigured; `message` names the variable and valid values."""
    from django.core.exceptions import ImproperlyConfigured

    raise ImproperlyConfigured(message)


def is_set(name: str) -> bool:
    return bool(os.environ.get(name))


def text(name: str, *, default: str = "") -> str:
    """Return a variable's value; empty counts as unset, as in Compose files."""
    return os.environ.get(name) or default


def address(name: str, *, default: str) -> str:
    """Return a download URL. Unlike elsewhere, an empty value means disabled."""
    value = os.environ.get(name, default).strip().rstrip("/")
    if value and re.fullmatch(r"https?://[^\s/?#]+(/[^\s?#]*)?", value) is None:
        raise_invalid(
            f"{name} must be an address with http:// or https://, not {value!r}"
        )
    return value


def boolean(name: str, *, default: bool) -> bool:
    value = text(name, default=str(default))
    if value not in {"True", "False"}:
        raise_invalid(f"{name} must be True or False, not {value!r}")
    return value == "True"


def integer(name: str, *, default: int, least: int, maximum: int) -> int:
    value = text(name, default=str(default))
    number = int(value) if value.isascii() and value.isdigit() else None
    if number is None or not least <= number <= maximum:
        raise_invalid(
            f"{name} must be a number from {least} to {maximum}, not {value!r}"
        )
    return number


def choice(name: str, *, default: str, choices: tuple[str, ...]) -> str:
    value = text(name, default=default)
    if value not in choices:
        raise_invalid(f"{name} must be one of {', '.join(choices)}, not {value!r}")
    return value


def label(name: str) -> str:
    """Return a short name in lower case, or "" if it is unset."""
    value = text(name).strip().lower()
    if value and re.fullmatch(r"[a-z0-9][a-z0-9._-]{0,62}", value) is None:
        raise_invalid(
            f"{name} must have at most 63 letters, digits, dots, hyphens and "
            f"underscores, and begin with a letter or digit, not {value!r}"
        )
    return value


def names(name: str) -> list[str]:
    """Return a comma-separated list."""
    return [part.strip() for part in text(name).split(",") if part.strip()]


def folder(name: str, *, default: Path) -> Path:
    return Path(text(name, default=str(default))).expanduser().absolute()


def folders(name: str) -> list[Path]:
    """Return a list of existing folders, separated as in PATH."""
    parts = [part for part in text(name).split(os.pathsep) if part]
    missing = [part for part in parts if not Path(part).expanduser().is_dir()]
    if missing:
        raise_invalid(f"{name} names a folder that does not exist: {missing[0]}")
    return [Path(part).expanduser().absolute() for part in parts]


def has_secret(name: str) -> bool:
    """Return whether a secret is set, without reading its file, which may be a pipe."""
    return is_set(name) or is_set(f"{name}_FILE")


def secret(name: str, *, default: str = "", keeps_mark: bool = False) -> str:
    """Return the variable's value, or the content of the file named by NAME_FILE.

    With `keeps_mark`, the byte order mark of a UTF-8 file is part of the value.
    """
    path = text(f"{name}_FILE")
    if not path:
        return text(name, default=default)
    if is_set(name):
        raise_invalid(f"{name} and {name}_FILE are both set: keep one of them")
    from clusters.core.byte_order import get_marked_encoding, without_mark

    try:
        content = Path(path).read_bytes()
        value = io.TextIOWrapper(
            io.BytesIO(content), get_marked_encoding(content)
        ).read()
    except (OSError, UnicodeDecodeError) as error:
        raise_invalid(f"{name}_FILE cannot be read: {error}")
    value = (value if keeps_mark else without_mark(value)).strip()
    if not value:
        raise_invalid(f"{name}_FILE is empty: {path}")
    return value
