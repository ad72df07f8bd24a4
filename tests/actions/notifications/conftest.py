"""A worker without a network, and a way to move the clock."""

import json
from datetime import timedelta

from django.db import models
from django.db.models import F

from clusters.actions.notifications import attempts
from clusters.core.notifications.message import SendResult
from clusters.models import Channel, ChannelAlert, Delivery, Heartbeat

SENT = SendResult()


def pass_time(seconds):
    """Age every stored time. A negative value acts like a clock that was set back."""
    for model in (Channel, ChannelAlert, Delivery, Heartbeat):
        times = [f.name for f in model._meta.fields if type(f) is models.DateTimeField]
        model.objects.update(**{n: F(n) - timedelta(seconds=seconds) for n in times})


def tick(result=SENT):
    """Attempt every due delivery once, and return what was sent."""
    sent = []
    for channel in attempts.due_channels():
        if attempt := attempts.begin_attempt(channel.id):
            attempts.finish_attempt(attempt, result)
            sent.append(attempt.outgoing)
    return sent


def drain():
    """Send everything that is queued, and return the decoded bodies."""
    bodies = []
    while Channel.objects.exclude(due_at=None).exists():
        pass_time(300)
        bodies += [json.loads(each.body) for each in tick()]
    return bodies


def summary(bodies):
    return [[(a["subject"], a["status"]) for a in body["alerts"]] for body in bodies]
