"""The byte order mark with which Windows tools begin text files.

Earlier releases kept it as part of a password or passphrase. A new secret never has it,
and an existing one is tried both ways.
"""

import codecs

MARK = "\N{ZERO WIDTH NO-BREAK SPACE}"


def get_marked_encoding(head: bytes) -> str:
    """Return the codec for a file's first bytes. That of UTF-8 keeps the mark."""
    if head.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)):
        return "utf-32"
    is_utf_16 = head.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))
    return "utf-16" if is_utf_16 else "utf-8"


def decode_marked(content: bytes, errors: str = "replace") -> str:
    """Decode a file without its mark; `errors` applies to UTF-8."""
    encoding = get_marked_encoding(content)
    handler = errors if encoding == "utf-8" else "replace"
    return without_mark(content.decode(encoding, handler))


def without_mark(text: str) -> str:
    return text.removeprefix(MARK)
