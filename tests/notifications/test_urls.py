"""Which URLs a channel accepts. These tests only parse; none opens a connection."""

import logging

import pytest

from clusters.actions.notifications.channels import parse_channel_url
from clusters.core.errors import SpecError
from etcdpanel.allowed_hosts import default_public_url

S = "s3cr3t"


@pytest.mark.parametrize(
    ("url", "service", "redacted"),
    [
        (f" HTTP://127.0.0.1:8080/{S}\n", "Webhook", "http://127.0.0.1:8080/…"),
        (f"https://u:{S}@Hooks.example?k={S}", "Webhook", "https://hooks.example/…"),
        ("http://10.0.0.5", "Webhook", "http://10.0.0.5/"),
        (f"http://[::1]:9/{S}", "Webhook", "http://[::1]:9/…"),
        (f"http://alert_sink/{S}", "Webhook", "http://alert_sink/…"),
        (f"slack://T1/B2/{S}/#ops", "Slack", "slack://…"),
        (f"pagerduty://{S}@{S}", "PagerDuty", "pagerduty://…"),
        (f"tgram://123456789:{S}/-100123", "Telegram", "tgram://…"),
        (f"ntfy://{S}", "ntfy", "ntfy://…"),
        (f"ntfy://{S}?mode=cloud", "ntfy", "ntfy://…"),
        (f"ntfys://u:{S}@ntfy.example/{S}", "ntfy", "ntfys://ntfy.example/…"),
        (
            f"mailtos://u:{S}@mail.example:587?to=ops@example.org",
            "E-mail",
            "mailtos://mail.example:587/…",
        ),
    ],
)
def test_a_valid_url_is_shown_without_its_secrets(url, service, redacted):
    assert parse_channel_url(url)[1:] == (service, redacted)


@pytest.mark.parametrize(
    ("native", "converted"),
    [
        ("hooks.slack.com/services/T1/B2/abc", "slack://T1/B2/abc"),
        ("hooks.slack.com/triggers/T1/22/abc", "slack://T1/22/abc?mode=trigger"),
        ("oapi.dingtalk.com/robot/send?access_token=ab12", "dingtalk://ab12"),
        (
            "oapi.dingtalk.com/robot/send?access_token=ab12&secret=SEC34",
            "dingtalk://SEC34@ab12",
        ),
        ("open.feishu.cn/open-apis/bot/v2/hook/ab-12", "feishu://ab-12"),
        ("open.larksuite.com/open-apis/bot/v2/hook/ab-12", "lark://ab-12"),
        ("qyapi.weixin.qq.com/cgi-bin/webhook/send?key=ab-12", "wecombot://ab-12"),
    ],
)
def test_the_address_that_a_chat_service_shows_is_converted(native, converted):
    assert parse_channel_url(f"https://{native}").url == converted


@pytest.mark.parametrize(
    ("url", "reason"),
    [
        (S, "with its scheme"),
        (f"http://a/{S}\r\nX: y", "Enter one URL"),
        (f"http://a/{S * 400}", "more than 2000"),
        (f"http://user:{S}/x@a/", "no valid host and port"),
        (f"http://a:0/{S}", "no valid host and port"),
        (f"http://[a/{S}", "no valid host and port"),
        (f"http://a\\@b/{S}", "backslashes"),
        (f"http:///{S}", "no valid host name"),
        (f"http://127.1/{S}", "no valid host name"),
        (f"http://0x7f000001/{S}", "no valid host name"),
        (f"http://169.254.0.1/{S}", "link-local"),
        (f"http://[::ffff:169.254.0.1]/{S}", "link-local"),
        (f"http://[fe80::1]/{S}", "link-local"),
        (f"http://0.0.0.0/{S}", "unspecified"),
        (f"json://169.254.0.1/{S}", "link-local"),
        (f"mailto://u:{S}@example.org?smtp=169.254.0.1", "link-local"),
        (f"https://hooks.slack.com/services/{S}", "Copy the whole address"),
        (f"file:///{S}", "No service has this scheme"),
        (f"slack://{S}", "not a valid URL for Slack"),
        (f"tgram://{S}", "not a valid URL for Telegram"),
        (f"tgram://123456789:{S}", "chat ID is missing"),
        (f"ntfys://u:{S}@ntfy.example", "chat ID is missing"),
        (f"mailtos://u:{S}@mail.example?to=ops", "chat ID is missing"),
        *(
            (f"{scheme}://", "own machine")
            for scheme in ("syslog", "dbus", "GNOME", "macosx", "windows", "cups")
        ),
        (f"slack://T1/B2/{S}?template=/no/such/file", "can read files"),
        (f"tgram://123456789:{S}/1?TEMPLATE=/no/such/file", "can read files"),
        (f"fcm://project/{S}?keyfile=/no/such/file", "can read files"),
        (f"mailto://u:{S}@example.org?pgppub=/no/such/file", "can read files"),
    ],
)
def test_a_bad_url_is_refused_and_never_repeated(url, reason, caplog):
    caplog.set_level(logging.DEBUG)

    with pytest.raises(SpecError, match=reason) as refused:
        parse_channel_url(url)

    assert S not in f"{refused.value} {caplog.text}"


@pytest.mark.parametrize(
    ("origins", "names", "bind", "is_https", "expected"),
    [
        ([], [], "127.0.0.1", False, "http://127.0.0.1:8000"),
        ([], [], "::1", False, "http://[::1]:8000"),
        ([], ["*", ".lan", "panel.lan"], "10.0.0.1", False, "http://panel.lan:8000"),
        ([], ["panel.lan"], "127.0.0.1", True, "https://panel.lan"),
        (["https://*.lan", "https://a.lan:8"], ["b"], "::1", True, "https://a.lan:8"),
    ],
)
def test_the_default_public_url(origins, names, bind, is_https, expected):
    assert default_public_url(origins, names, bind, 8000, is_https=is_https) == expected
