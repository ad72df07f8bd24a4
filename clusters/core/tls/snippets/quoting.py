"""Turn any text into a literal that stays on one line."""

import json
import shlex

_LAST_SHORT_ESCAPE = "\uffff"


def string_literal(text: str) -> str:
    """Quote for Python, Go, JavaScript and YAML, whose files are in UTF-8."""
    return "".join(
        character
        if character.isprintable() or character > _LAST_SHORT_ESCAPE
        else f"\\u{ord(character):04x}"
        for character in json.dumps(text, ensure_ascii=False)
    )


def java_literal(text: str) -> str:
    """Quote in ASCII: before Java 18, the locale decides how a file is decoded."""
    return json.dumps(text)


def shell_word(text: str) -> str:
    """Quote for a shell; control characters would not survive being pasted."""
    if text.isprintable():
        return shlex.quote(text)
    escaped = (
        character
        if character.isprintable() and character not in "\\'!"
        else "".join(f"\\x{byte:02x}" for byte in character.encode())
        for character in text
    )
    return f"$'{''.join(escaped)}'"
