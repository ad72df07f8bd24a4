"""Template tags and filters: icons, state badges, labels, ages and durations."""

import re
from collections.abc import Iterable, Iterator, Mapping
from datetime import UTC, datetime, timedelta
from functools import cache, lru_cache
from typing import Any

from django import template
from django.templatetags.static import static
from django.utils import timezone
from django.utils.html import format_html, format_html_join
from django.utils.safestring import SafeString
from django.utils.translation import get_language, gettext

from clusters.core.compose.addresses import PEER_URLS_KEY
from clusters.core.etcd.flag_releases import option_flags
from clusters.core.etcd.topology import failures_survived, quorum
from clusters.core.health.diagnosis.log_lines import LogLine, read_lines
from clusters.core.operations.kinds import OPERATIONS
from clusters.core.reconfiguration.upgrades import default_upgrade_target
from clusters.queries.accounts import ROLES
from clusters.queries.alerts.listing import AlertCounts, alert_counts
from clusters.queries.compose.import_preview import ImportLine
from clusters.queries.exports import Export
from clusters.queries.health.summaries import HealthSummaryView
from clusters.queries.outages import (
    OutageNotice,
    describe_outages,
    is_development_server,
)
from clusters.queries.panel_status import is_in_container
from clusters.queries.provisioning.previews import PlannedStep
from clusters.queries.step_titles import format_step
from clusters.queries.takeover import takeover_notice
from clusters.queries.texts import translate
from clusters.queries.unlisted_destinations import describe_unlisted
from clusters.web import labels
from clusters.web.accounts.preferences import THEMES, get_theme
from clusters.web.audit.pages import cluster_card
from clusters.web.manual import get_help_url
from clusters.web.member_steps import PlanRow, plan_rows

register = template.Library()
register.inclusion_tag("audit/_card.html", takes_context=True, name="audit_card")(
    cluster_card
)
register.simple_tag(get_help_url, name="help_url")

_MINUTE, _HOUR, _DAY = 60, 3600, 86400
# Navigation entries by the first segment of a page's path.
_NAV_SECTIONS = {
    **dict.fromkeys(("", "clusters"), "clusters"),
    **dict.fromkeys(("hosts", "add-host", "stores", "tokens"), "hosts"),
    **dict.fromkeys(("snapshots", "destinations", "places", "drills"), "backups"),
    "alerts": "alerts",
    "help": "help",
    **dict.fromkeys(
        ("operations", "rollouts", "maintenance-window", "audit"), "activity"
    ),
    **dict.fromkeys(("users", "channels"), "settings"),
}


@register.simple_tag
@cache  # a page has dozens, and `static` is slow
def icon(name: str) -> SafeString:
    """Render a decorative icon from the sprite; adjacent text gives its meaning."""
    sprite = static("clusters/icons.svg")
    return format_html(
        '<svg class="icon icon-{}" aria-hidden="true"><use href="{}#{}"></use></svg>',
        name,
        sprite,
        name,
    )


@register.simple_tag
def help_link(topic: str, code: str = "") -> SafeString:
    """Render a question mark that links to a section of the manual."""
    return format_html(
        '<a class="help-link" href="{0}" title="{1}" aria-label="{1}">{2}</a>',
        get_help_url(topic, code),
        gettext("Help"),
        icon("help"),
    )


@register.simple_tag
def unlisted_destinations() -> str:
    """Return why there may be more snapshots than the panel lists, or ""."""
    return translate(describe_unlisted())


@register.simple_tag
def verdict_help(verdict: HealthSummaryView) -> SafeString:
    """Link to the verdict's cause. Without one, its code is that of its first note."""
    if verdict.state == "stopped":
        return help_link("error", "cluster_stopped")
    if verdict.code in {"", *(note.code for note in verdict.notes)}:
        return help_link("no_quorum" if verdict.state == "no_quorum" else "incidents")
    return help_link("error", verdict.code)


@register.simple_tag
def badge(kind: str, state: str, size: str = "") -> SafeString:
    """Render a state as icon and label.

    `kind` names a table in `labels`, such as cluster, member, operation, step or check.
    """
    style = labels.get_style(getattr(labels, kind.upper()), state)
    return format_html(
        '<span class="badge tone-{} {}">{}{}</span>',
        style.tone,
        size,
        icon(style.icon),
        style.word,
    )


@register.simple_tag
def icon_note(name: str, text: str, tone: str = "idle") -> SafeString:
    """Render an icon that stands for `text`, which is its title."""
    return format_html(
        '<span class="icon-note tone-{2}" title="{1}">{0}'
        '<span class="unseen">{1}</span></span>',
        icon(name),
        text,
        tone,
    )


@register.simple_tag
def tone(kind: str, state: str) -> str:
    return labels.get_style(getattr(labels, kind.upper()), state).tone


@register.simple_tag
def sign(kind: str, state: str) -> SafeString:
    """Render only the state's icon, with its label for screen readers."""
    style = labels.get_style(getattr(labels, kind.upper()), state)
    return format_html(
        '{}<span class="unseen">{}</span>', icon(style.icon), state_prefix(style.word)
    )


def state_prefix(word: labels.LazyText) -> str:
    """Return a state's label followed by the language's own colon."""
    return gettext("%(state)s: ") % {"state": word}


@register.filter
def word(state: str, kind: str) -> str:
    return str(labels.get_style(getattr(labels, kind.upper()), state).word)


@register.filter
def operation_title(kind: str, name: str) -> str:
    return translate(OPERATIONS[kind].title(name))


@register.filter
def what_cancels(kind: str) -> str:
    """Describe the effect of cancelling an operation of this kind."""
    rules = OPERATIONS[kind]
    if rules.creates_cluster:
        return gettext(
            "The operation stops after the current step and removes everything it "
            "created."
        )
    if kind == "move":
        return gettext(
            "The operation stops after the current step and removes the new members "
            "that have not taken over yet. Finished moves stay."
        )
    if kind == "fix_space":
        return gettext(
            "The operation stops after the current step and rolls back the options. "
            "Compaction is not undone."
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
    """Return whether a request had no user, so that its actor is "(interface)"."""
    return actor.startswith(("(", "\N{FULLWIDTH LEFT PARENTHESIS}"))


@register.filter
def actor_label(actor: str) -> str:
    """Return the user's name, or the interface of a request without a user."""
    return str(labels.INTERFACES.get(actor[1:-1], actor)) if is_nobody(actor) else actor


@register.filter
def step_title(kind: str, name: str) -> str:
    return format_step(kind, name)


@register.inclusion_tag("clusters/_plan_steps.html")
def plan_steps(steps: Iterable[PlannedStep]) -> dict[str, list[PlanRow]]:
    """Render a plan's steps, with one row per member for a rolling change."""
    return {"rows": plan_rows(steps)}


@register.filter
def urls_as_code(text: str) -> SafeString:
    """Mark the endpoints in a sentence as code."""
    parts = re.split(r"(https?://[\w.-]+:\d+)", text, flags=re.ASCII)
    marked = (
        format_html("<code>{}</code>", part) if index % 2 else part
        for index, part in enumerate(parts)
    )
    return format_html_join("", "{}", ((part,) for part in marked))


@register.filter
def breakable(address: str) -> SafeString:
    """Allow line breaks in an address after a slash or a dot in a name.

    An IP address and its port are never split.
    """
    parts = re.split(r"(?<=/)(?!/)|(?<=\.)(?=[^\d.])", address)
    return format_html_join(
        SafeString("<wbr>"), "{}", ((part,) for part in parts if part)
    )


@register.filter
def log_lines(lines: Iterable[str]) -> Iterator[LogLine]:
    return read_lines(lines)


@register.filter
def mode_title(mode: str) -> str:
    return str(labels.MODE_TITLES.get(mode, mode))


@register.filter
def mode_sentence(mode: str) -> str:
    return str(labels.MODE_SENTENCES.get(mode, ""))


@register.filter
def protocol_sentence(protocol: str) -> str:
    return str(labels.PROTOCOL_SENTENCES.get(protocol, ""))


@register.filter
def export_title(form: str) -> str:
    return str(labels.EXPORT_TITLES.get(form, form))


@register.filter
def export_sentence(export: Export) -> str:
    with_data, empty = labels.EXPORT_SENTENCES[export.format]
    return str(with_data if export.keeps_data else empty)


@register.filter
def interface_label(via: str) -> str:
    return str(labels.INTERFACES.get(via, via))


@register.filter
def role_title(role: str) -> str:
    return str(ROLES[role][0])


@register.filter
def accepting(code: str) -> str:
    """Return the checkbox label for accepting a warning code."""
    return str(labels.WARNINGS.get(code, code))


@register.filter
def mark(code: str) -> str:
    return str(labels.ADVISORIES.get(code, code.replace("_", " ")))


@register.simple_tag
@lru_cache  # most rows of a list have the same
def pips(size: int, full: int, tone: str = "") -> SafeString:
    """Render members as dots, the first `full` of them filled."""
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


@register.filter
def local_time(moment: datetime, timespec: str = "minutes") -> SafeString:
    """Render a time in UTC, which the page's script converts to the browser's zone."""
    clock = moment.astimezone(UTC).replace(tzinfo=None)
    return format_html(
        '<time datetime="{}" title="{} UTC" data-local-time>{} UTC</time>',
        moment.isoformat(),
        clock.isoformat(" ", "seconds"),
        clock.isoformat(" ", timespec),
    )


@register.simple_tag
def ago(moment: datetime | None) -> SafeString:
    """Render the time since `moment`, which the page's script keeps up to date."""
    if moment is None:
        return format_html('<span class="soft">{}</span>', gettext("never"))
    return _render_age(moment, "data-ago", format_age(timezone.now() - moment))


@register.simple_tag
def time_since(moment: datetime) -> SafeString:
    """Render the same as a duration, without "ago"."""
    seconds = max((timezone.now() - moment).total_seconds(), 0)
    return _render_age(moment, "data-age", _format_largest_unit(seconds))


def _render_age(moment: datetime, attribute: str, text: str) -> SafeString:
    return format_html(
        '<time datetime="{}" title="{}" {}>{}</time>',
        moment.isoformat(),
        f"{moment:%Y-%m-%d %H:%M:%S} UTC",
        attribute,
        text,
    )


def format_age(age: timedelta) -> str:
    return gettext("{age} ago").replace(
        "{age}", _format_largest_unit(max(age.total_seconds(), 0))
    )


@register.simple_tag
def lasted(start: datetime | None, end: datetime | None) -> SafeString:
    """Render a duration, as a running clock while `end` is None."""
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
        format_duration(seconds),
    )


def format_exact_duration(seconds: float) -> str:
    """Format a finished duration, with tenths of a second under a minute."""
    if seconds < _MINUTE:
        return gettext("{n} s").replace("{n}", f"{max(seconds, 0):.1f}")
    return format_duration(seconds)


def format_duration(seconds: float) -> str:
    """Format with at most two units: 12 s, 3 min 5 s, 2 h 4 min, 12 d 3 h."""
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
    """Format the time of a log line, with milliseconds."""
    if not moment:
        return ""
    return f"{moment:%H:%M:%S}.{moment.microsecond // 1000:03d}"


@register.filter
def has_newer(version: str) -> bool:
    """Return whether the panel knows a release to upgrade to."""
    return default_upgrade_target(version) != version


@register.filter
def as_flags(options: Mapping[str, object], version: str) -> list[str]:
    """Format options as the command-line flags of an etcd release."""
    return option_flags(options, version)


@register.filter
def at_field(warnings: Any, name: str) -> Iterator[Any]:
    """Return the warnings for one field."""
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


@register.simple_tag(takes_context=True)
def current_alert_counts(context: template.Context) -> AlertCounts:
    return context.get("alert_counts") or alert_counts()


@register.simple_tag(takes_context=True, name="takeover_notice")
def current_takeover_notice(context: template.Context) -> str:
    counts = context.get("alert_counts")
    return "" if counts and not counts.is_panel_inactive else takeover_notice()


@register.simple_tag(takes_context=True)
def panel_outages(context: template.Context) -> list[OutageNotice]:
    counts = context.get("alert_counts")
    if counts and not counts.has_panel_outage and not is_development_server():
        return []
    return describe_outages()


register.simple_tag(is_in_container, name="panel_in_container")


@register.simple_tag
def page_language() -> str:
    """Return the active language as a tag for the HTML `lang` attribute."""
    code = get_language() or "en"
    return {"zh-hans": "zh-Hans"}.get(code, code)


@register.simple_tag
def split_id_notes(lines: Iterable[ImportLine]) -> dict[str, list[ImportLine]]:
    """Separate an import's notes about member IDs, which matter most, from the rest."""
    groups: dict[str, list[ImportLine]] = {"ids": [], "others": []}
    for line in lines:
        groups["ids" if line.place.endswith(PEER_URLS_KEY) else "others"].append(line)
    return groups
