"""Form field for a parameter that is sent several times."""

from typing import Any

from django import forms

from clusters.web.parameters import clean_text

_MAX_LENGTH = 200


class MultipleValueField(forms.Field):
    """All distinct values sent under one name; the action validates them."""

    widget = forms.MultipleHiddenInput

    def to_python(self, value: Any) -> tuple[str, ...]:
        return tuple(
            dict.fromkeys(clean_text(str(item), _MAX_LENGTH) for item in value or ())
        )
