"""Form fields for requests and etcd options, for the web UI and admin site."""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from django import forms
from django.utils.functional import lazy
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters.core.errors import SpecError
from clusters.core.etcd.default_options import DEFAULT_RETENTION, RETENTION
from clusters.core.etcd.flag_releases import format_value
from clusters.core.etcd.option_input import (
    MAX_INPUT_LENGTH,
    collect_options,
    describe_repeated,
    option_value,
)
from clusters.core.etcd.option_text import MAX_TEXT_LENGTH, split_options
from clusters.core.etcd.option_values import Value
from clusters.core.etcd.options import OPTIONS, Option, OptionKind, option_error
from clusters.core.keys import extract_certificates
from clusters.core.provisioning.fields import FieldKind, RequestField
from clusters.core.quantities import duration_error, format_size, parse_duration
from clusters.core.text import Text
from clusters.queries.codes import translate_code
from clusters.queries.texts import translate

_SEPARATORS = re.compile(r"[\s,;]+")
_RANGE = re.compile(r"(\d{1,5})-(\d{1,5})")
_MAX_PORTS = 64
# The names of the option fields, without a form's prefix.
OTHER = "other"
OPTION_FIELDS = (*OPTIONS, OTHER)


class NameList(forms.CharField):
    """A list of names separated by commas or spaces."""

    def clean(self, value: Any) -> tuple[str, ...]:
        raw = super().clean(value)
        return tuple(word for word in _SEPARATORS.split(raw) if word)


class AliasList(forms.CharField):
    """Network aliases of members: `etcd1=store, etcd2=kv`."""

    def clean(self, value: Any) -> dict[str, tuple[str, ...]]:
        raw = super().clean(value)
        names: dict[str, tuple[str, ...]] = {}
        for pair in filter(None, _SEPARATORS.split(raw)):
            member, given, alias = pair.partition("=")
            if not given:
                text = _("“{word}”: write them as etcd1=store, etcd2=kv.")
                raise forms.ValidationError(str(text).replace("{word}", pair[:40]))
            names[member] = (*names.get(member, ()), alias)
        return names


class LabelList(forms.CharField):
    """Labels, one per line: `team=payments`."""

    widget = forms.Textarea

    def clean(self, value: Any) -> dict[str, str]:
        raw = super().clean(value)
        pairs = [line.partition("=") for line in raw.splitlines() if line.strip()]
        return {name.strip(): text.strip() for name, _equals, text in pairs}


class CertificatesInput(forms.Textarea):
    """A text area that shows only the certificates of its value, never a key."""

    def __init__(self) -> None:
        super().__init__(
            {
                "rows": 4,
                "placeholder": "-----BEGIN …",
                "autocomplete": "off",
                "spellcheck": "false",
            }
        )

    def format_value(self, value: Any) -> str:
        return extract_certificates(value or "")


class PrivateKeyInput(CertificatesInput):
    """A text area that never shows its value."""

    def format_value(self, value: Any) -> str:  # noqa: ARG002
        return ""


class CertificatesField(forms.CharField):
    """Certificates in PEM format."""

    widget = CertificatesInput


class PrivateKeyField(forms.CharField):
    """A private key in PEM format."""

    widget = PrivateKeyInput


class PortList(forms.CharField):
    """Ports separated by commas or spaces, or ranges such as `23791-23793`."""

    def clean(self, value: Any) -> tuple[int, ...]:
        raw = super().clean(value)
        words = [word for word in _SEPARATORS.split(raw) if word]
        ports = tuple(port for word in words for port in _parse_ports(word))
        if len(ports) > _MAX_PORTS:
            raise forms.ValidationError(_invalid_port_message(raw))
        return ports


def _parse_ports(word: str) -> Iterator[int]:
    span = _RANGE.fullmatch(word)
    if span:
        yield from range(int(span[1]), min(int(span[2]), int(span[1]) + _MAX_PORTS) + 1)
    elif word.isascii() and word.isdigit():
        yield int(word[:9])
    else:
        raise forms.ValidationError(_invalid_port_message(word))


def _invalid_port_message(word: str) -> str:
    text = _(
        "“{word}” is not a port. Write them as 23791, 23792, 23793 or 23791-23793."
    )
    return str(text).replace("{word}", word[:40])


class OptionField(forms.CharField):
    """A free-text option, with or without a unit. The action validates it."""

    def __init__(self, option: Option) -> None:
        is_list = option.kind == OptionKind.CIPHER_SUITES
        super().__init__(max_length=MAX_INPUT_LENGTH if is_list else 80)
        self.option = option
        if option.unit == "bytes":
            self.bounds = f"{format_size(option.low)} … {format_size(option.high)}"
        elif option.kind == OptionKind.INTEGER:
            self.unit = translate_code(option.unit)
            self.bounds = f"{option.low:,} … {option.high:,}"

    def clean(self, value: Any) -> Value:
        return option_value(self.option.name, super().clean(value))


class OtherFlagsField(forms.CharField):
    """Options in any notation of `split_options`; an empty value is None."""

    def __init__(self) -> None:
        super().__init__(
            label=_("Other flags"),
            help_text=_(
                "One per line, such as bcrypt-cost=12, or pasted from an environment "
                "file, a unit or a manifest. They replace prefilled values."
            ),
            max_length=MAX_TEXT_LENGTH,
            required=False,
            widget=forms.Textarea({"rows": 6, "spellcheck": "false"}),
        )

    def clean(self, value: Any) -> dict[str, Value | None]:
        try:
            options = collect_options(split_options(super().clean(value)))
        except SpecError as error:
            raise forms.ValidationError(translate(error.text), "invalid") from None
        return {name: None if each == "" else each for name, each in options.items()}


class DurationField(forms.IntegerField):
    """A whole number of `unit`, which may be written as a duration such as `2h`."""

    widget = forms.TextInput

    def __init__(self, *, unit: int, **options: Any) -> None:
        super().__init__(**options)
        self.unit = unit

    def to_python(self, value: Any) -> int | None:
        if value in self.empty_values:
            return None
        count = parse_duration(str(value), self.unit)
        if count is None:
            raise forms.ValidationError(translate(duration_error(self.unit)), "invalid")
        return count


def _yes_or_no(value: str) -> bool | None:
    return {"true": True, "false": False}.get(value)


def option_field(option: Option) -> forms.Field:
    """Build the field of one etcd option; empty means etcd's default."""
    field = _bare_field(option)
    field.required = False
    field.label = option.flag
    field.help_text = translate(option.help)
    return field


def _bare_field(option: Option) -> forms.Field:
    match option.kind:
        case OptionKind.BOOLEAN:
            choices = [("", _("default")), ("true", _("yes")), ("false", _("no"))]
            return forms.TypedChoiceField(
                choices=choices, coerce=_yes_or_no, empty_value=None
            )
        case OptionKind.CHOICE:
            words = [(word, word) for word in option.choices]
            return forms.ChoiceField(choices=[("", _("default")), *words])
        case _:
            return OptionField(option)


def option_fields(prefix: str = "options.") -> dict[str, forms.Field]:
    """Build a field for each option, named as in the actions' validation errors."""
    fields = {f"{prefix}{n}": option_field(option) for n, option in OPTIONS.items()}
    return fields | {prefix + OTHER: OtherFlagsField()}


def show_default_options(fields: Mapping[str, forms.Field], prefix: str) -> None:
    """Say in the option fields what a new cluster gets if they stay empty."""
    field = fields[prefix + RETENTION]
    field.widget.attrs["placeholder"] = DEFAULT_RETENTION
    default = gettext("Default: %s. 0 turns auto-compaction off.") % DEFAULT_RETENTION
    field.help_text = f"{field.help_text} {default}"


def entered_options(cleaned: Mapping[str, Any], prefix: str) -> dict[str, Value]:
    """Return the options that are filled in among the fields of `option_fields`."""
    given: dict[str, Any] = {name: cleaned.get(prefix + name) for name in OPTIONS}
    given |= cleaned.get(prefix + OTHER) or {}
    return {name: value for name, value in given.items() if value not in {None, ""}}


def refuse_repeated_options(
    form: forms.BaseForm, prefix: str, prefilled: Mapping[str, Value]
) -> None:
    """Add an error for each of the other flags that contradicts an edited field.

    Report invalid values there too: the action would mark the option's own field.
    """
    for name, value in form.cleaned_data.get(prefix + OTHER, {}).items():
        entered = form.cleaned_data.get(prefix + name) if name in OPTIONS else None
        if entered not in (None, "", value, prefilled.get(name)):
            form.add_error(prefix + OTHER, translate(describe_repeated(name)))
        elif (
            name in OPTIONS
            and value is not None
            and (why := option_error(name, value, None))
        ):
            form.add_error(prefix + OTHER, f"{OPTIONS[name].flag}: {translate(why)}")


def option_texts(options: Mapping[str, object]) -> dict[str, str]:
    """Return the values of the fields that show these options, by unprefixed name."""
    texts = {name: format_value(value) for name, value in options.items()}
    lines = [f"{name}={texts.pop(name)}" for name in options if name not in OPTIONS]
    return texts | ({OTHER: "\n".join(lines)} if lines else {})


_FIELDS: Mapping[FieldKind, type[forms.Field]] = {
    FieldKind.TEXT: forms.CharField,
    FieldKind.NUMBER: forms.IntegerField,
    FieldKind.FLAG: forms.BooleanField,
    FieldKind.TEXTS: NameList,
    FieldKind.NUMBERS: PortList,
    FieldKind.ALIASES: AliasList,
    FieldKind.LABELS: LabelList,
    FieldKind.CERTIFICATES: CertificatesField,
    FieldKind.PRIVATE_KEY: PrivateKeyField,
}
_LIST_KINDS = (FieldKind.TEXTS, FieldKind.NUMBERS)


def request_field(row: RequestField) -> forms.Field:
    """Build the form field of a request field; actions decide if it is required."""
    given: dict[str, Any] = {"label": _lazy_translate(row.label), "required": False}
    if row.kind not in {FieldKind.NUMBER, FieldKind.FLAG}:
        given["max_length"] = row.max_length
    if row.kind == FieldKind.FLAG:
        given["initial"] = row.default
    return _FIELDS[row.kind](**given, help_text=_help(row))


def request_fields(
    rows: Mapping[str, RequestField], prefix: str = ""
) -> dict[str, forms.Field]:
    return {f"{prefix}{name}": request_field(row) for name, row in rows.items()}


def _help(row: RequestField) -> Any:
    """Return the lazy help text, with a format hint for multi-value fields."""
    if row.kind in _LIST_KINDS:
        return _with_commas(row.help)
    if row.kind == FieldKind.ALIASES:
        return _as_pairs(row.help)
    if row.kind == FieldKind.LABELS:
        return _as_lines(row.help)
    return _lazy_translate(row.help)


def _add_commas_hint(text: Text) -> str:
    return f"{translate(text)} {gettext('Separated by commas.')}"


def _add_pairs_hint(text: Text) -> str:
    return f"{translate(text)} {gettext('Written as etcd1=store, etcd2=kv.')}"


def _add_lines_hint(text: Text) -> str:
    return f"{translate(text)} {gettext('One per line: team=payments.')}"


_lazy_translate, _with_commas, _as_pairs, _as_lines = (
    lazy(words, str)
    for words in (translate, _add_commas_hint, _add_pairs_hint, _add_lines_hint)
)
