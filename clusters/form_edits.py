"""Merge what a user changed in an edit form with what is stored now.

A page carries the values that it was filled from in one hidden input. A field that the
user left alone gets its stored value, and one that both sides changed is a conflict. A
page that is shown again starts from the merged values, so that saving it overwrites
only what the user has seen. A post without the input simply sets its values.

Django's `show_hidden_initial` covers only its own forms and widgets, reports no
conflict, and cannot tell an empty selection from a missing one.
"""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field
from functools import cached_property
from typing import Any
from urllib.parse import parse_qs, urlencode

from django import forms
from django.http import QueryDict
from django.utils.text import capfirst
from django.utils.translation import gettext as _

SHOWN = "_shown"
_TICKED = "on"
_MULTIPLE = (forms.MultipleChoiceField, forms.ModelMultipleChoiceField)

type Values = list[str]


@dataclass(frozen=True, slots=True)
class Stored:
    """The stored value of a text input, a select or a group of radio buttons.

    It must not be a secret. `words` has the names of choices. If a field `is_strict`,
    someone else's change is a conflict even if the user has left the field alone.
    """

    label: object
    value: Any
    _: KW_ONLY
    words: Mapping[str, object] = field(default_factory=dict)
    is_strict: bool = False

    @property
    def values(self) -> Values:
        """Return what a browser sends for the stored value."""
        return ["" if self.value is None else str(self.value)]

    def read(self, sent: Values) -> object:
        """Return what to compare, without the changes that browsers make to text."""
        return sent[-1].strip().splitlines() if sent else []

    def is_omitted(self, sent: Values) -> bool:
        """Return whether the page had no such input."""
        return not sent

    def combine(self, shown: Values, sent: Values) -> Values | None:  # noqa: ARG002
        """Return the result of both sides' changes, or None if they conflict."""
        return None

    def describe(self) -> str:
        words = (str(self.words.get(value, value)) for value in self.values)
        return ", ".join(", ".join(words).splitlines()) or _("empty")


class StoredFlag(Stored):
    """A checkbox."""

    @property
    def values(self) -> Values:
        return [_TICKED] if self.value else []

    def read(self, sent: Values) -> object:
        return bool(sent)

    def is_omitted(self, sent: Values) -> bool:  # noqa: ARG002
        return False

    def describe(self) -> str:
        return _("on") if self.value else _("off")


class StoredChoices(Stored):
    """Checkboxes of one name, or a multiple select. Each choice is merged by itself."""

    @property
    def values(self) -> Values:
        return [str(each) for each in self.value or ()]

    def read(self, sent: Values) -> object:
        return set(sent)

    def is_omitted(self, sent: Values) -> bool:  # noqa: ARG002
        return False

    def combine(self, shown: Values, sent: Values) -> Values | None:
        removed, added = set(shown) - set(sent), set(sent) - set(shown)
        kept = [each for each in self.values if each not in removed]
        return list(dict.fromkeys([*kept, *(each for each in sent if each in added)]))


class StoredLines(Stored):
    """A text area of `NAME` or `NAME=VALUE` lines. Each name is merged by itself."""

    separator = r"[\r\n]+"

    def read(self, sent: Values) -> object:
        return self._split(sent)

    def combine(self, shown: Values, sent: Values) -> Values | None:
        old, mine, merged = (self._by_name(v) for v in (shown, sent, self.values))
        if len(mine) != len(self._split(sent)):  # not one line per name
            return None
        for name in mine | old:
            if mine.get(name) == old.get(name):
                continue
            if merged.get(name) not in {old.get(name), mine.get(name)}:
                return None
            merged[name] = mine.get(name, "")
        return ["\n".join(filter(None, merged.values()))]

    def _split(self, sent: Values) -> Values:
        items = re.split(self.separator, sent[-1] if sent else "")
        return list(filter(None, map(str.strip, items)))

    def _by_name(self, sent: Values) -> dict[str, str]:
        return {item.partition("=")[0].strip(): item for item in self._split(sent)}


class StoredWords(StoredLines):
    """A list whose items may also share a line."""

    separator = r"[\s,;]+"


class Edit:
    """One request to an edit form; `sent` is None or empty if it only opens the form.

    `data` is what was sent, merged with the `stored` values. `changed` names the fields
    to save. Save nothing if there are `conflicts`. The page includes `_edit.html`.
    """

    def __init__(self, sent: QueryDict | None, stored: Mapping[str, Stored]) -> None:
        self.data = QueryDict(mutable=True) if sent is None else sent.copy()
        self.changed = set(stored)
        self.conflicts: list[Stored] = []
        self.shown = encode_shown(stored)
        if SHOWN in self.data:
            shown = parse_qs(str(self.data[SHOWN]), keep_blank_values=True)
            for name, current in stored.items():
                self._merge(name, current, shown.get(name, []))

    @property
    def refusal(self) -> str:
        """Name the conflicting fields with their current values."""
        fields = (
            f"{capfirst(str(each.label))}: {each.describe()}" for each in self.conflicts
        )
        text = _(
            "Nothing was saved. Since you opened this page, someone else has set: "
            "{fields}."
        )
        return text.replace("{fields}", "; ".join(fields))

    def _merge(self, name: str, stored: Stored, shown: Values) -> None:
        sent = self.data.getlist(name)
        old, now = stored.read(shown), stored.read(stored.values)
        mine = now if stored.is_omitted(sent) else stored.read(sent)
        if mine == now or (mine == old and not stored.is_strict):
            self.changed.remove(name)
            self._set(name, stored.values)
        elif old != now:
            combined = None if stored.is_strict else stored.combine(shown, sent)
            if combined is not None:
                self._set(name, combined)
                return
            self.conflicts.append(stored)

    def _set(self, name: str, values: Values) -> None:
        if values:
            self.data.setlist(name, values)
        else:
            self.data.pop(name, None)


def encode_shown(stored: Mapping[str, Stored]) -> str:
    """Return the value of the hidden input."""
    return urlencode({name: each.values for name, each in stored.items()}, doseq=True)


class EditForm(forms.BaseForm):
    """Makes a Django form an `Edit` of its initial values."""

    strict_fields: Sequence[str] = ()

    @cached_property
    def edit(self) -> Edit:
        sent = self.data if isinstance(self.data, QueryDict) else None
        return Edit(sent, dict(self._list_stored()))

    @property
    def changed_values(self) -> dict[str, Any]:
        """Return the cleaned values that differ from the stored ones."""
        return {name: self.cleaned_data[name] for name in self.changed_data}

    def full_clean(self) -> None:
        if SHOWN in self.data:
            self.data = self.edit.data
        super().full_clean()

    def is_valid(self) -> bool:
        return super().is_valid() and not self.edit.conflicts

    def _list_stored(self) -> Iterator[tuple[str, Stored]]:
        for name, each in self.fields.items():
            if each.disabled or isinstance(each.widget, forms.PasswordInput):
                continue
            kind = Stored
            if isinstance(each.widget, forms.CheckboxInput):
                kind = StoredFlag
            elif isinstance(each, _MULTIPLE):
                kind = StoredChoices
            value = each.prepare_value(self.get_initial_for_field(each, name))
            # Choices can only conflict, and be named, where one is chosen.
            choices = getattr(each, "choices", ()) if kind is Stored else ()
            stored = kind(
                each.label or name,
                value,
                words={str(choice): word for choice, word in choices},
                is_strict=name in self.strict_fields,
            )
            yield self.add_prefix(name), stored
