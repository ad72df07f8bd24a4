"""URL patterns of notification channels and the heartbeat."""

from django.urls import URLPattern, path

from clusters.web.notifications import channels, heartbeat


def routes() -> list[URLPattern]:
    one = "channels/<uuid:channel_id>/"
    return [
        path("channels/", channels.overview, name="channels"),
        path("channels/new/", channels.add, name="channel_new"),
        path(one, channels.detail, name="channel"),
        path(f"{one}edit/", channels.edit, name="channel_edit"),
        path(f"{one}test/", channels.send_test, name="channel_test"),
        path(f"{one}secret/", channels.replace_secret, name="channel_secret"),
        path(f"{one}remove/", channels.remove, name="channel_remove"),
        path("heartbeat/", heartbeat.edit, name="heartbeat"),
        path("heartbeat/remove/", heartbeat.remove, name="heartbeat_remove"),
    ]
