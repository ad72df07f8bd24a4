"""Put sentences into the language of the reader.

The database keeps a sentence as its English template. `reworded.json` says what each
template of an earlier version reads today, so that stored sentences keep up.
"""

import json
from collections.abc import Callable, Mapping
from functools import cache
from pathlib import Path
from typing import Any

from django.utils.translation import gettext

from clusters.core.text import Text, Value
from clusters.queries import words

_REWORDED = Path(__file__).with_name("reworded.json")

# The values of a sentence that are code words, by their names.
_PARAM_TRANSLATORS: Mapping[str, Callable[[str], str]] = {
    "kind": words.translate_code,
    "state": words.translate_code,
    "step": words.translate_step,
    "unit": words.translate_unit,
    "who": words.format_actor,
    "words": words.translate_code,
    "statuses": words.translate_codes,
}


def translate(text: Text) -> str:
    """A sentence with its values, in the language of this request."""
    if not text:
        return ""
    params = {name: _value(name, value) for name, value in text.params.items()}
    template = gettext(current_template(text.template))
    return template.format(**params) if params else template


def current_template(template: str) -> str:
    """Today's wording of a template that an earlier version stored."""
    newer = load_rewordings()
    while template in newer:
        template = newer[template]
    return template


@cache
def load_rewordings() -> Mapping[str, str]:
    """Each template that was reworded, with what replaced it."""
    table: dict[str, str] = json.loads(_REWORDED.read_text(encoding="utf-8"))
    return table


def translate_stored(text: Mapping[str, Any] | None) -> str:
    """The same, for a sentence as the database keeps it."""
    return translate(Text.from_json(text))


def translate_evidence(lines: list[Any]) -> tuple[str, ...]:
    """What was seen: sentences, and words from outside as they are."""
    return tuple(translate_stored(x) if isinstance(x, Mapping) else x for x in lines)


def _value(name: str, value: Value) -> str | int | float:
    if isinstance(value, Text):
        return translate(value)
    translator = _PARAM_TRANSLATORS.get(name)
    return translator(value) if translator and isinstance(value, str) else value
