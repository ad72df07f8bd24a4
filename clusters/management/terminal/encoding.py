"""The encoding of terminals. Files and pipes are UTF-8 in every locale."""

import codecs
import locale
import os


def get_terminal_encoding() -> str:
    """Return the locale's encoding, which Python's UTF-8 mode ignores.

    The C locale, which also stands in for one that is not installed, says nothing about
    the terminal. PYTHONIOENCODING overrides both.
    """
    is_unset = locale.setlocale(locale.LC_CTYPE) in {"C", "POSIX"}
    chosen = os.environ.get("PYTHONIOENCODING", "").partition(":")[0]
    name = chosen or ("utf-8" if is_unset else locale.getencoding())
    try:
        return codecs.lookup(name).name
    except LookupError:
        return "utf-8"
