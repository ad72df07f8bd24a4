"""Structure and size checks for an untrusted Compose document."""

from collections.abc import Iterator, Mapping

from clusters.core.compose.notes import ImportNotes, quote_value
from clusters.core.text import say

MAX_SERVICES = 100
MAX_VALUES = 20_000
MAX_DEPTH = 32
MAX_VALUE_LENGTH = 8 * 1024
MAX_TOTAL_LENGTH = 512 * 1024
_MAX_NAME_LENGTH = 100


def read_services(
    document: object, notes: ImportNotes
) -> dict[str, Mapping[str, object]]:
    """Return the services by name; empty if this is not a valid Compose file."""
    if not check_structure(document, notes) or not isinstance(document, Mapping):
        return {}
    written = document.get("services")
    if not isinstance(written, Mapping) or not written:
        text = say("The file has no services.")
        notes.reject("", "services", "compose_no_services", text)
        return {}
    if len(written) > MAX_SERVICES:
        text = say(
            "The file has {count} services. At most {most} are supported.",
            count=len(written),
            most=MAX_SERVICES,
        )
        notes.reject("", "services", "compose_too_large", text)
        return {}
    return dict(_bodies(written, notes))


def _bodies(
    written: Mapping[str, object], notes: ImportNotes
) -> Iterator[tuple[str, Mapping[str, object]]]:
    for name, body in written.items():
        if len(name) > _MAX_NAME_LENGTH or not name.isprintable():
            text = say(
                "“{value}” is not a valid service name.", value=quote_value(name)
            )
            notes.reject("", "services", "compose_invalid", text)
        elif isinstance(body, Mapping):
            yield name, body
        else:
            text = say(
                "“{value}” is not a valid service definition.", value=quote_value(body)
            )
            notes.reject(name, "", "compose_invalid", text)


def check_structure(document: object, notes: ImportNotes) -> bool:
    """Return whether all keys are strings and the size limits are met."""
    if not isinstance(document, Mapping):
        text = say("This is not a Compose file: it is not a YAML mapping.")
        notes.reject("", "", "compose_invalid", text)
        return False
    stack: list[tuple[object, int]] = [(document, 0)]
    count = characters = 0
    while stack:
        value, depth = stack.pop()
        length = len(value) if isinstance(value, str) else 0
        count += 1
        characters += length
        too_long = length > MAX_VALUE_LENGTH or characters > MAX_TOTAL_LENGTH
        if depth > MAX_DEPTH or count > MAX_VALUES or too_long:
            _too_large(notes)
            return False
        if isinstance(value, Mapping):
            invalid_keys = [key for key in value if not isinstance(key, str)]
            if invalid_keys:
                text = say(
                    "The key “{key}” is not a string.", key=quote_value(invalid_keys[0])
                )
                notes.reject("", "", "compose_key", text)
                return False
            stack += [(inner, depth + 1) for inner in value.values()]
        elif isinstance(value, list):
            stack += [(inner, depth + 1) for inner in value]
    return True


def _too_large(notes: ImportNotes) -> None:
    text = say(
        "The file is too large or too deeply nested. The limits are {count} values, "
        "{depth} levels and {longest} characters in one value.",
        count=MAX_VALUES,
        depth=MAX_DEPTH,
        longest=MAX_VALUE_LENGTH,
    )
    notes.reject("", "", "compose_too_large", text)
