"""Choose the wording of shared messages for a reader who has no panel."""

from clusters.core.text import JOINED, Text, join_sentences


def without_panel(text: Text) -> Text:
    params = {
        name: without_panel(value) if isinstance(value, Text) else value
        for name, value in text.params.items()
    }
    parts = [value for value in params.values() if isinstance(value, Text)]
    if text.template == JOINED.template and len(parts) == len(params):
        return join_sentences(*parts)  # one may be empty now
    return Text(text.template if text.standalone is None else text.standalone, params)
