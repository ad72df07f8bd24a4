"""The field of what a page sends several times under one name."""

from typing import Any

from django import forms

from clusters.web.parameters import clean_text

_MAX_LENGTH = 200


class MultipleValueField(forms.Field):
    """Every value that came under one name; the desk judges them."""

    widget = forms.MultipleHiddenInput

    def to_python(self, value: Any) -> tuple[str, ...]:
        return tuple(
            dict.fromkeys(clean_text(str(item), _MAX_LENGTH) for item in value or ())
        )
