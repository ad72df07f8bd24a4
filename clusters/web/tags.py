"""What templates use beside Django's own: signs, looks, ages and durations."""

import re
from collections.abc import Iterable, Iterator
from datetime import datetime, timedelta
from typing import Any

from django import template
from django.templatetags.static import static
from django.utils import timezone
from django.utils.html import format_html, format_html_join
from django.utils.safestring import SafeString
from django.utils.translation import get_language, gettext

from clusters.core.diagnosis.log_lines import LogLine, read_lines
from clusters.core.operations import OPERATIONS
from clusters.core.plan import StepKind
from clusters.core.plan.discovery import DNS_IMAGE
from clusters.core.topology import failures_survived, quorum
from clusters.core.upgrades import default_upgrade_target
from clusters.queries.exports import Export
from clusters.queries.people import ROLES
from clusters.queries.previews import PlannedStep
from clusters.queries.texts import translate
from clusters.web import words
from clusters.web.member_steps import PlanRow, plan_rows
from clusters.web.preferences import THEMES, get_theme

register = template.Library()

_MINUTE, _HOUR, _DAY = 60, 3600, 86400
# Navigation entries by the first segment of a page's path.
_NAV_SECTIONS = {
    **dict.fromkeys(("", "clusters"), "clusters"),
    "hosts": "hosts",
    **dict.fromkeys(("snapshots", "destinations", "places"), "backups"),
    "operations": "activity",
    **dict.fromkeys(("users", "stores", "tokens"), "settings"),
}


@register.simple_tag
def icon(name: str) -> SafeString:
    """A sign from the sprite; the word beside it says what it means."""
    sprite = static("clusters/icons.svg")
    return format_html(
        '<svg class="icon icon-{}" aria-hidden="true"><use href="{}#{}"></use></svg>',
        name,
        sprite,
        name,
    )


@register.simple_tag
def badge(kind: str, state: str, size: str = "") -> SafeString:
    """A state as sign and word: `kind` is cluster, member, operation, step or check."""
    style = words.get_style(getattr(words, kind.upper()), state)
    return format_html(
        '<span class="badge tone-{} {}">{}{}</span>',
        style.tone,
        size,
        icon(style.icon),
        style.word,
    )


@register.simple_tag
def tone(kind: str, state: str) -> str:
    return words.get_style(getattr(words, kind.upper()), state).tone


@register.simple_tag
def sign(kind: str, state: str) -> SafeString:
    """The sign alone, with its word for those who do not see it."""
    style = words.get_style(getattr(words, kind.upper()), state)
    return format_html(
        '{}<span class="unseen">{}</span>', icon(style.icon), state_prefix(style.word)
    )


def state_prefix(word: words.LazyText) -> str:
    """A state's word before what is in that state, with the language's own colon."""
    return gettext("%(state)s: ") % {"state": word}


@register.filter
def word(state: str, kind: str) -> str:
    return str(words.get_style(getattr(words, kind.upper()), state).word)


@register.filter
def operation_title(kind: str, name: str) -> str:
    return translate(OPERATIONS[kind].title(name))


@register.filter
def what_cancels(kind: str) -> str:
    """What becomes of an operation of this kind that is cancelled."""
    rules = OPERATIONS[kind]
    if rules.rolls_back:
        return gettext(
            "The operation stops after the current step and removes everything it "
            "created."
        )
    if rules.rollback:
        return gettext(
            "The operation stops after the current step and rolls back all members."
        )
    return gettext(
        "The operation stops after the current step. Completed steps are not "
        "rolled back."
    )


@register.filter
def is_nobody(actor: str) -> bool:
    """Whether a request came without a user; its name is then the door, in brackets."""
    return actor.startswith(("(", "\N{FULLWIDTH LEFT PARENTHESIS}"))


@register.filter
def step_title(kind: str, name: str) -> str:
    if (kind, name) == (StepKind.PULL_IMAGE, DNS_IMAGE):
        return gettext("Pull the image of the name server")
    return words.format_title(words.STEP_TITLES, kind, name)


@register.inclusion_tag("clusters/_plan_steps.html")
def plan_steps(steps: Iterable[PlannedStep]) -> dict[str, list[PlanRow]]:
    """Render a plan's steps, with one row per member for a rolling change."""
    return {"rows": plan_rows(steps)}


@register.filter
def breakable(address: str) -> SafeString:
    """An address that may go on in the next line after a slash or a name's dot, and
    nowhere else: an IP address and a port stay whole."""
    parts = re.split(r"(?<=/)(?!/)|(?<=\.)(?=[^\d.])", address)
    return format_html_join(
        SafeString("<wbr>"), "{}", ((part,) for part in parts if part)
    )


@register.filter
def log_lines(lines: Iterable[str]) -> Iterator[LogLine]:
    return read_lines(lines)


@register.filter
def mode_title(mode: str) -> str:
    return str(words.MODE_TITLES.get(mode, mode))


@register.filter
def mode_sentence(mode: str) -> str:
    return str(words.MODE_SENTENCES.get(mode, ""))


@register.filter
def protocol_sentence(protocol: str) -> str:
    return str(words.PROTOCOL_SENTENCES.get(protocol, ""))


@register.filter
def export_title(form: str) -> str:
    return str(words.EXPORT_TITLES.get(form, form))


@register.filter
def export_sentence(export: Export) -> str:
    with_data, empty = words.EXPORT_SENTENCES[export.format]
    return str(with_data if export.keeps_data else empty)


@register.filter
def door(via: str) -> str:
    return str(words.INTERFACES.get(via, via))


@register.filter
def role_title(role: str) -> str:
    return str(ROLES[role][0])


@register.filter
def accepting(code: str) -> str:
    """What one accepts with the code of a warning."""
    return str(words.WARNINGS.get(code, code))


@register.filter
def mark(code: str) -> str:
    return str(words.ADVISORIES.get(code, code.replace("_", " ")))


@register.simple_tag
def pips(size: int, full: int, tone: str = "") -> SafeString:
    """Members as dots, the first `full` of them filled."""
    dots = ["full" if number < full else "" for number in range(size)]
    marks = format_html_join("", '<i class="pip {}"></i>', ((dot,) for dot in dots))
    return format_html(
        '<span class="pips {}" aria-hidden="true">{}</span>',
        f"tone-{tone}" if tone else "",
        marks,
    )


@register.filter
def majority(size: int) -> int:
    return quorum(size)


@register.filter
def survived(size: int) -> int:
    return failures_survived(size)


@register.simple_tag
def ago(moment: datetime | None) -> SafeString:
    """How long since, kept up to date by the page's script."""
    if moment is None:
        return format_html('<span class="soft">{}</span>', gettext("never"))
    return format_html(
        '<time datetime="{}" title="{}" data-ago>{}</time>',
        moment.isoformat(),
        f"{moment:%Y-%m-%d %H:%M:%S} UTC",
        format_age(timezone.now() - moment),
    )


def format_age(age: timedelta) -> str:
    return gettext("{age} ago").replace(
        "{age}", _format_largest_unit(max(age.total_seconds(), 0))
    )


@register.simple_tag
def lasted(start: datetime | None, end: datetime | None) -> SafeString:
    """From start to end; while there is no end, a clock that runs."""
    if start is None:
        return SafeString("")
    seconds = ((end or timezone.now()) - start).total_seconds()
    if end is not None:
        return format_html(
            '<span class="count">{}</span>', format_exact_duration(seconds)
        )
    return format_html(
        '<span class="count" data-since="{}">{}</span>',
        start.isoformat(),
        _format_duration(seconds),
    )


def format_exact_duration(seconds: float) -> str:
    """A duration that is over: fractions matter when it was short."""
    if seconds < _MINUTE:
        return gettext("{n} s").replace("{n}", f"{max(seconds, 0):.1f}")
    return _format_duration(seconds)


def _format_duration(seconds: float) -> str:
    """Two units at most: 12 s, 3 min 5 s, 2 h 4 min, 12 d 3 h."""
    pairs = ((_DAY, _HOUR), (_HOUR, _MINUTE), (_MINUTE, 1))
    large, small = next((pair for pair in pairs if seconds >= pair[0]), pairs[-1])
    first, rest = divmod(int(max(seconds, 0)), large)
    parts = (first * large, rest // small * small)
    return " ".join(
        _format_largest_unit(part) for part in parts if part
    ) or _format_largest_unit(0)


def _format_largest_unit(seconds: float) -> str:
    whole = int(seconds)
    if whole < _MINUTE:
        return gettext("{n} s").replace("{n}", str(whole))
    if whole < _HOUR:
        return gettext("{n} min").replace("{n}", str(whole // _MINUTE))
    if whole < _DAY:
        return gettext("{n} h").replace("{n}", str(whole // _HOUR))
    return gettext("{n} d").replace("{n}", str(whole // _DAY))


@register.filter
def clock(moment: datetime | None) -> str:
    """The time of a line of the log."""
    if not moment:
        return ""
    return f"{moment:%H:%M:%S}.{moment.microsecond // 1000:03d}"


@register.filter
def has_newer(version: str) -> bool:
    """Whether the panel knows a release to upgrade to."""
    return default_upgrade_target(version) != version


@register.filter
def flag(name: str) -> str:
    """An option as etcd's command line writes it."""
    return "--" + name.replace("_", "-")


@register.filter
def as_flag(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


@register.filter
def at_field(warnings: Any, name: str) -> Iterator[Any]:
    """The warnings that stand at one field."""
    return (warning for warning in warnings or () if warning.field == name)


@register.simple_tag(takes_context=True)
def theme(context: template.Context) -> str:
    request = context.get("request")
    return get_theme(request) if request is not None else THEMES[0]


@register.simple_tag(takes_context=True)
def nav_section(context: template.Context) -> str:
    """Return the entry of the main navigation that the current page belongs to."""
    match = getattr(context.get("request"), "resolver_match", None)
    return _NAV_SECTIONS.get(match.route.partition("/")[0], "") if match else ""


@register.simple_tag
def page_language() -> str:
    """The language of the page as browsers write it."""
    code = get_language() or "en"
    return {"zh-hans": "zh-Hans"}.get(code, code)
