"""The titles of steps, in plans, timelines and logs."""

from django.utils.translation import gettext

from clusters.core.plan import StepKind
from clusters.core.plan.discovery import DNS_IMAGE
from clusters.core.plan.step_rules import STEPS


def format_step(kind: str, name: str) -> str:
    """Return the title of a step on `name`; an unknown kind shows its own code."""
    if (kind, name) == (StepKind.PULL_IMAGE, DNS_IMAGE):
        return gettext("Pull the image of the name server")
    if kind not in STEPS:
        return f"{kind.replace('_', ' ')} {name}"
    return gettext(STEPS[kind].title.template).replace("{name}", name)


def format_step_key(key: str) -> str:
    """Return the title of a step key, which is its kind followed by its target."""
    kind, _space, target = key.partition(" ")
    return format_step(kind, target)
