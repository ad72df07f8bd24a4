"""A broker without live reads is named, and `rediss://` is verified."""

import runpy
from types import SimpleNamespace

import pytest
from django.core.exceptions import ImproperlyConfigured

from clusters import log_notifications
from etcdpanel import celery, celery_settings
from etcdpanel.broker_support import require_verification


@pytest.mark.parametrize(
    "url",
    [
        "sentinel://:hush@127.0.0.1:1;sentinel://:hush@127.0.0.2:1",
        "redis://:hush@127.0.0.1:1/0",
        "rediss://:hush@127.0.0.1:1/0",
        "redis+socket:///run/redis.sock",
    ],
)
def test_a_worker_warns_exactly_if_live_reads_are_off(url, monkeypatch, caplog):
    app = SimpleNamespace(conf=SimpleNamespace(broker_url=url))
    monkeypatch.setattr(celery, "app", app)
    monkeypatch.setattr(log_notifications, "current_app", app)

    celery.warn_of_unsupported_broker()

    assert ("sentinel://, which is not supported" in caplog.text) == (
        log_notifications.broker_url() is None
    )
    assert bool(caplog.text) == url.startswith("sentinel")
    assert "hush" not in caplog.text


def test_the_settings_require_verification(monkeypatch):
    monkeypatch.setenv("ETCDPANEL_REDIS_URL", "rediss://127.0.0.1:1/0")
    settings = runpy.run_path(celery_settings.__file__)
    assert settings["CELERY_BROKER_URL"].endswith("/0?ssl_cert_reqs=required")


def test_a_misspelled_choice_does_not_turn_verification_off():
    with pytest.raises(ImproperlyConfigured, match="required, optional or none"):
        require_verification("rediss://127.0.0.1:1/0?ssl_cert_reqs=true")
