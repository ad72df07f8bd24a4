"""URL patterns of the Alerts section."""

from django.urls import URLPattern, path

from clusters.web.alerts import lists, rules, silences


def routes() -> list[URLPattern]:
    return [
        path(f"alerts/{route}", view, name=name)
        for route, name, view in (
            ("", "alerts", lists.current),
            ("history/", "alert_history", lists.history),
            ("rules/", "alert_rules", rules.rule_list),
            ("rules/<slug:rule>/", "alert_rule", rules.edit),
            ("rules/<slug:rule>/reset/", "alert_rule_reset", rules.reset),
            ("silences/", "silences", silences.show),
            ("silences/new/", "silence_new", silences.create),
            ("silences/<uuid:silence_id>/expire/", "silence_expire", silences.expire),
        )
    ]
