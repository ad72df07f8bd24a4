"""Reword the shared messages that speak of a panel, for a reader who has none."""

from clusters.core.alerts.conditions import join_sentences
from clusters.core.text import NOTHING, Text, say

# By the beginning of a template. The replacement gets the same parameters.
REWORDED = {
    "The panel can do this once": NOTHING,
    "Or run these commands one at a time": NOTHING,
    "Then run etcdctl alarm disarm": say("Then disarm the alarm."),
}


def without_panel(text: Text) -> Text:
    params = {
        name: without_panel(value) if isinstance(value, Text) else value
        for name, value in text.params.items()
    }
    parts = [value for value in params.values() if isinstance(value, Text)]
    if text.template == "{first} {second}" and len(parts) == len(params):
        return join_sentences(*parts)
    found = (new for old, new in REWORDED.items() if text.template.startswith(old))
    return Text(next(found, text).template, params)
