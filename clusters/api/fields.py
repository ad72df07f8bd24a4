"""Strict serializer fields: no type coercion except units, no unknown fields."""

import difflib
from collections.abc import Iterator, Mapping
from itertools import islice
from typing import Any, ClassVar

from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _
from drf_spectacular.utils import extend_schema_field
from rest_framework import serializers
from rest_framework.exceptions import ErrorDetail

from clusters.api.parsers import all_pairs
from clusters.core.errors import SpecError
from clusters.core.etcd.option_input import (
    MAX_INPUT_LENGTH,
    SECTIONS,
    collect_options,
    nested_name,
    option_name,
    takes_list,
)
from clusters.core.provisioning.fields import PEM_KINDS, FieldKind, RequestField
from clusters.core.quantities import duration_error, parse_duration
from clusters.queries.texts import translate

MAX_NAME_LENGTH = 60
MAX_UNKNOWN_FIELDS = 20
MAX_LABEL_LENGTH = 2000
# Of a mapping. It allows for removing all labels of a cluster while adding as many.
MAX_ENTRIES = 200


class StrictSerializer(serializers.Serializer[Any]):
    """A request body or query that rejects unknown fields."""

    def to_internal_value(self, data: Any) -> Any:
        errors: dict[Any, Any] = {}
        value = None
        try:
            value = super().to_internal_value(data)
        except serializers.ValidationError as error:
            errors = dict(error.detail)  # type: ignore[arg-type]  # a dict here
        if isinstance(data, Mapping):
            unknown = [name for name in data if name not in self.fields]
            for name in unknown[:MAX_UNKNOWN_FIELDS]:
                errors[name[:MAX_NAME_LENGTH]] = [self._unknown(name)]
        if errors:
            raise serializers.ValidationError(errors)
        return value

    def _unknown(self, name: str) -> ErrorDetail:
        name, known = name[:MAX_NAME_LENGTH], [*self.fields.keys()]
        # A shortened or extended name, such as cacert for ca, beats a vague match.
        near = (
            difflib.get_close_matches(name, self.fields, n=1, cutoff=0.8)
            or [f for f in known if name.startswith(f) or f.startswith(name or " ")]
            or difflib.get_close_matches(name, self.fields, n=1)
        )
        if near:
            text = gettext("Unknown field. Did you mean “{name}”?")
            return ErrorDetail(text.format(name=near[0]), code="unknown_field")
        text = gettext("Unknown field. Choose from: {names}.")
        names = ", ".join(sorted(self.fields)) or "-"
        return ErrorDetail(text.format(names=names), code="unknown_field")


class StrictCharField(serializers.CharField):
    """A JSON string, neither coerced nor trimmed."""

    default_error_messages: ClassVar = {"invalid": _("Use a string.")}

    def __init__(self, **options: Any) -> None:
        options.setdefault("max_length", 300)
        super().__init__(trim_whitespace=False, **options)

    def to_internal_value(self, data: Any) -> str:
        if not isinstance(data, str):
            self.fail("invalid")
        return super().to_internal_value(data)


class StrictIntegerField(serializers.IntegerField):
    """A JSON integer; strings, fractions and booleans are rejected."""

    default_error_messages: ClassVar = {
        "invalid": _("Use a whole number, without quotes.")
    }

    def to_internal_value(self, data: Any) -> int:
        if type(data) is not int:
            self.fail("invalid")
        return data


class StrictBooleanField(serializers.BooleanField):
    """A JSON boolean; other types are rejected."""

    default_error_messages: ClassVar = {
        "invalid": _("Use true or false, without quotes.")
    }

    def to_internal_value(self, data: Any) -> bool:
        if not isinstance(data, bool):
            self.fail("invalid")
        return data


class BoundedListField(serializers.ListField):
    """A list whose length is checked before its items."""

    def __init__(self, *, max_length: int, **options: Any) -> None:
        super().__init__(max_length=max_length, **options)
        self._most = max_length

    def to_internal_value(self, data: Any) -> list[Any]:
        if isinstance(data, list) and len(data) > self._most:
            self.fail("max_length", max_length=self._most)
        return super().to_internal_value(data)


class BoundedDictField(serializers.DictField):
    """A mapping whose size is checked before its entries."""

    default_error_messages: ClassVar[dict[str, Any]] = {
        "max_length": serializers.ListField.default_error_messages["max_length"]
    }

    def to_internal_value(self, data: Any) -> dict[str, Any]:
        if isinstance(data, Mapping) and len(data) > MAX_ENTRIES:
            self.fail("max_length", max_length=MAX_ENTRIES)
        return super().to_internal_value(data)


class StringListField(BoundedListField):
    """A short list of strings."""

    def __init__(self, max_item_length: int = 100, **options: Any) -> None:
        super().__init__(
            child=StrictCharField(max_length=max_item_length), max_length=50, **options
        )


class IntegerListField(BoundedListField):
    """A short list of integers."""

    def __init__(self, **options: Any) -> None:
        super().__init__(child=StrictIntegerField(), max_length=50, **options)


@extend_schema_field({"type": ["string", "integer", "boolean"]})
class OptionValueField(serializers.Field[Any, Any, Any, Any]):
    """The value of an etcd option."""

    default_error_messages: ClassVar = {
        "invalid": _("Use a string, a whole number, true or false.")
    }

    def to_internal_value(self, data: Any) -> str | int | bool:
        if isinstance(data, str):
            return str(
                StrictCharField(max_length=MAX_INPUT_LENGTH).run_validation(data)
            )
        if not isinstance(data, int):
            self.fail("invalid")
        return data

    def to_representation(self, value: Any) -> Any:
        return value


# Client generators refuse an array without `items`.
@extend_schema_field(
    {"type": ["string", "integer", "boolean", "array", "object"], "items": {}}
)
class OptionInputField(OptionValueField):
    """A value in a request, where `OptionsField` also takes lists and sections."""


class OptionsField(BoundedDictField):
    """etcd options, with names and values normalized from any accepted spelling."""

    def run_child_validation(self, data: Any) -> dict[str, Any]:
        entries = list(islice(_flatten_options(data), MAX_ENTRIES + 1))
        if len(entries) > MAX_ENTRIES:
            self.fail("max_length", max_length=MAX_ENTRIES)
        pairs, errors = [], {}
        for key, name, value in entries:
            is_list = isinstance(value, list) and all(isinstance(v, str) for v in value)
            given = ",".join(value) if is_list and takes_list(name) else value
            try:
                pairs.append((name, self.child.run_validation(given)))
            except serializers.ValidationError as error:
                errors[key] = error.detail
        if errors:
            raise serializers.ValidationError(errors)
        try:
            return collect_options(pairs)
        except SpecError as error:
            raise serializers.ValidationError(
                translate(error.text), error.code
            ) from None


def _flatten_options(data: Mapping[str, Any]) -> Iterator[tuple[str, str, Any]]:
    """Yield each key with its flag's name and its value, also those of sections."""
    for key, value in all_pairs(data):
        if (name := option_name(key)) in SECTIONS and isinstance(value, Mapping):
            for inner, each in all_pairs(value):
                yield f"{key}.{inner}", nested_name(name, inner), each
        else:
            yield key, name, value


@extend_schema_field({"type": ["integer", "string"]})
class UnitDurationField(StrictIntegerField):
    """A JSON integer in `unit`, or a duration string such as "2h"."""

    def __init__(self, *, unit: int, **options: Any) -> None:
        super().__init__(**options)
        self.unit = unit

    def to_internal_value(self, data: Any) -> int:
        count = parse_duration(data, self.unit) if isinstance(data, str) else data
        if type(count) is not int:
            message = translate(duration_error(self.unit))
            raise serializers.ValidationError(message, "invalid")
        return count


_FIELDS: Mapping[FieldKind, type[serializers.Field[Any, Any, Any, Any]]] = {
    FieldKind.TEXT: StrictCharField,
    FieldKind.NUMBER: StrictIntegerField,
    FieldKind.FLAG: StrictBooleanField,
    FieldKind.TEXTS: StringListField,
    FieldKind.NUMBERS: IntegerListField,
    FieldKind.ALIASES: BoundedDictField,
    FieldKind.LABELS: BoundedDictField,
    FieldKind.CERTIFICATES: StrictCharField,
    FieldKind.PRIVATE_KEY: StrictCharField,
}


def body_fields(
    rows: Mapping[str, RequestField], **options: Any
) -> dict[str, serializers.Field[Any, Any, Any, Any]]:
    """Build serializer fields from request field definitions, optional by default."""
    return {name: _body_field(row, options) for name, row in rows.items()}


def _body_field(
    row: RequestField, options: Mapping[str, Any]
) -> serializers.Field[Any, Any, Any, Any]:
    given = {"help_text": str(row.help), **options}
    if "required" not in given:
        given["default"] = row.default
    if row.kind == FieldKind.TEXTS:
        given["max_item_length"] = row.max_item_length
    if row.kind in {FieldKind.TEXT, *PEM_KINDS}:
        may_be_empty = not row.default and not options.get("required")
        given |= {"max_length": row.max_length, "allow_blank": may_be_empty}
    if row.kind == FieldKind.ALIASES:
        given["child"] = StringListField()
    if row.kind == FieldKind.LABELS:
        given["child"] = StrictCharField(max_length=MAX_LABEL_LENGTH, allow_blank=True)
    return _FIELDS[row.kind](**given)
