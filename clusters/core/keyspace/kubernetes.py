"""Identify the Kubernetes object in a value, without the schemas of its API."""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import islice

PROTOBUF_MAGIC = b"k8s\0"
# Starts a value that the API server encrypted at rest.
ENCRYPTED_MAGIC = b"k8s:enc:"
_VARINT, _LENGTH_DELIMITED = 0, 2
_MAX_FIELDS = 1000
_MAX_TEXT_LENGTH = 320


@dataclass(frozen=True, kw_only=True, slots=True)
class KubernetesObject:
    """The identity of an object."""

    api_version: str
    kind: str
    name: str
    namespace: str = ""
    uid: str = ""


def identify_protobuf(value: bytes) -> KubernetesObject | None:
    """Read the `runtime.Unknown` envelope and the `ObjectMeta` of the object in it."""
    if not value.startswith(PROTOBUF_MAGIC):
        return None
    envelope = _read_message(value[len(PROTOBUF_MAGIC) :])
    type_meta = _read_message(envelope.get(1, b""))
    metadata = _read_message(_read_message(envelope.get(2, b"")).get(1, b""))
    if not type_meta.get(2):
        return None
    return KubernetesObject(
        api_version=_text(type_meta.get(1)),
        kind=_text(type_meta.get(2)),
        name=_text(metadata.get(1)),
        namespace=_text(metadata.get(3)),
        uid=_text(metadata.get(5)),
    )


def identify_json(document: object) -> KubernetesObject | None:
    """Identify a parsed JSON document, the format of custom resources."""
    match document:
        case {"apiVersion": str(version), "kind": str(kind), "metadata": dict(meta)}:
            return KubernetesObject(
                api_version=_text(version),
                kind=_text(kind),
                name=_text(meta.get("name")),
                namespace=_text(meta.get("namespace")),
                uid=_text(meta.get("uid")),
            )
        case _:
            return None


def _text(field: object) -> str:
    if isinstance(field, bytes):
        field = field.decode("utf-8", "replace")
    if not isinstance(field, str):
        return ""
    return "".join(c if c.isprintable() else " " for c in field[:_MAX_TEXT_LENGTH])


def _read_message(data: bytes) -> dict[int, bytes]:
    """Return the length-delimited fields by number, up to the first malformed one."""
    fields = islice(_iter_fields(data), _MAX_FIELDS)
    return {number: content for number, content in fields if content}


def _iter_fields(data: bytes) -> Iterator[tuple[int, bytes]]:
    position = 0
    while position < len(data):
        tag, position = _read_varint(data, position)
        length, position = _read_varint(data, position)
        number, wire_type = divmod(tag, 8)
        if wire_type == _VARINT:
            length = 0
        elif wire_type != _LENGTH_DELIMITED or position + length > len(data):
            return
        yield number, data[position : position + length]
        position += length


def _read_varint(data: bytes, position: int) -> tuple[int, int]:
    """Return the number and the position after it, or the end if it is malformed."""
    number = 0
    for index, byte in enumerate(data[position : position + 10]):
        has_more, bits = divmod(byte, 128)
        number |= bits << (7 * index)
        if not has_more:
            return number, position + index + 1
    return 0, len(data)
