"""Routes of health, metrics, logs, alerts and notifications."""

# fmt: off
from tests.routes.rows import (  # isort: skip
    ADMIN, ANONYMOUS, CLUSTER_API, CLUSTER_PAGE, OPERATOR, UNAUDITED, VIEWER, WEBHOOK,
    External, Token, delete, form, get, patch, post, put, section,
)

row = section(CLUSTER_PAGE, external=External.WORKS)
row("metrics/", get(VIEWER))
row("logs/", get(OPERATOR), external=External.NOT_MANAGED)
row("checkup/<slug:code>/dismiss/", post(OPERATOR, "checkup.dismiss"))
row("checkup/<slug:code>/restore/", post(OPERATOR, "checkup.restore"))

row = section(CLUSTER_API, token=Token.TARGET, external=External.WORKS)
row("checkup/", get(VIEWER))
row("checkup/<str:code>/dismiss/", post(OPERATOR, "checkup.dismiss"))
row("checkup/<str:code>/restore/", post(OPERATOR, "checkup.restore"))
row("analyses/", post(VIEWER, UNAUDITED, {"snapshot": "latest"}),
    post(OPERATOR, "snapshot.take", {"snapshot": "new"}))
row("analyses/latest/", get(VIEWER))
row("analyses/<uuid:analysis_id>/", get(VIEWER))
row("space/", get(VIEWER))
row("metrics/", get(VIEWER))
row("logs/", get(OPERATOR), external=External.NOT_MANAGED)

row = section()
row("healthz", get(ANONYMOUS),
    *(call(ANONYMOUS, UNAUDITED) for call in (post, put, delete)))
row("channels/", get(ADMIN))
row("channels/new/", form(ADMIN, "channel.add"))
row("channels/<uuid:channel_id>/", get(ADMIN))
row("channels/<uuid:channel_id>/edit/",
    form(ADMIN, "channel.change", {"name": "renamed"}))
row("channels/<uuid:channel_id>/test/", post(ADMIN, "channel.test"))
row("channels/<uuid:channel_id>/secret/", form(ADMIN, "channel.replace_secret"))
row("channels/<uuid:channel_id>/remove/", form(ADMIN, "channel.remove"))
row("heartbeat/", form(ADMIN, "heartbeat.set"))
row("heartbeat/remove/", post(ADMIN, "heartbeat.remove"))
row("alerts/", get(VIEWER))
row("alerts/history/", get(VIEWER))
row("alerts/rules/", get(VIEWER))
row("alerts/silences/", get(VIEWER))
row("alerts/rules/<slug:rule>/", form(OPERATOR, "alert_rule.change", {"enabled": "on"}))
row("alerts/rules/<slug:rule>/reset/", post(OPERATOR, "alert_rule.reset"))
row("alerts/silences/new/", form(OPERATOR, "silence.create", {"all": "on"}))
row("alerts/silences/<uuid:silence_id>/expire/", post(OPERATOR, "silence.expire"))
row("metrics", get(VIEWER), token=Token.FILTERED)

row = section("api/v1/", token=Token.FILTERED)
row("alerts/", get(VIEWER))
row("alerts/<uuid:alert_id>/", get(VIEWER), token=Token.TARGET)
row("alert-rules/", get(VIEWER))
row("alert-rules/<str:rule>/", get(VIEWER),
    patch(OPERATOR, "alert_rule.change", {"enabled": True}, token=Token.REFUSED))
row("alert-rules/<str:rule>/reset/", post(OPERATOR, "alert_rule.reset"),
    token=Token.REFUSED)
row("silences/", get(VIEWER),
    post(OPERATOR, "silence.create", {"duration": "2h"}, token=Token.CHECKED))
row("silences/<uuid:silence_id>/", get(VIEWER), token=Token.TARGET)
row("silences/<uuid:silence_id>/expire/", post(OPERATOR, "silence.expire"),
    token=Token.TARGET)
row("prometheus/targets/", get(VIEWER))

row = section("api/v1/", token=Token.REFUSED)
row("channels/", get(ADMIN), post(ADMIN, "channel.add", {"name": "b", "url": WEBHOOK}))
row("channels/<str:channel>/", get(ADMIN),
    patch(ADMIN, "channel.change", {"name": "renamed"}),
    delete(ADMIN, "channel.remove"))
row("channels/<str:channel>/test/", post(ADMIN, "channel.test"))
row("channels/<str:channel>/secret/", post(ADMIN, "channel.replace_secret"))
row("channels/<str:channel>/deliveries/", get(ADMIN))
row("heartbeat/", get(ADMIN),
    put(ADMIN, "heartbeat.set", {"url": WEBHOOK}),
    delete(ADMIN, "heartbeat.remove"))
