"""Change the settings of a built-in alert rule, or reset them."""

from clusters.actions.audit import subjects
from clusters.actions.policy import Policy, atomic_action
from clusters.actions.submission import Actor
from clusters.core.alerts.rule_settings import Setting, find_rule, parse_settings
from clusters.models import AlertRuleOverride


@atomic_action("alert_rule.change", Policy.CHANGE_PANEL, subjects.alert_rule)
def change_alert_rule(
    actor: Actor,
    name: str,
    *,
    enabled: bool | None = None,
    needs_units: bool = False,
    **settings: Setting,
) -> None:
    """Turn a rule on or off, and set `threshold`, `hold_seconds` or `repeat_seconds`.

    A setting that is None returns to its default; one that is left out stays. With
    `needs_units`, a time must not be a bare number.
    """
    rule = find_rule(name)
    values = parse_settings(rule, settings, needs_units=needs_units)
    if enabled is not None:
        values["is_enabled"] = enabled
    if values:
        AlertRuleOverride.objects.update_or_create(rule=rule.name, defaults=values)


@atomic_action("alert_rule.reset", Policy.CHANGE_PANEL, subjects.alert_rule)
def reset_alert_rule(actor: Actor, name: str) -> None:
    """Turn a rule on, with its default settings. Idempotent."""
    AlertRuleOverride.objects.filter(rule=find_rule(name).name).delete()
