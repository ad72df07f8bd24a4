"""Which URLs a channel accepts. These tests only parse; none opens a connection."""

import logging
import re
from contextlib import suppress
from itertools import product
from urllib.parse import parse_qs, quote, urlsplit

import pytest
from apprise.plugins import N_MGR

from clusters.actions.notifications.channels import parse_channel_url
from clusters.core.errors import SpecError
from clusters.core.notifications.message import ServiceMessage
from clusters.notifications.apprise_urls import load_plugin
from etcdpanel.allowed_hosts import default_public_url

S = "s3cr3t"
MAIL = "?from=a@example.org&to=b@example.org"
WORKFLOW = "workflows/ab12/triggers/manual/paths/invoke"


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
        # The passwords may be `12/c` and `a@b.org/c`.
        ("https://ops:12/c@hooks.example/a", "Webhook", "https://…"),
        ("mailtos://ops:a@b.org/c@smtp.example.org", "E-mail", "mailtos://…"),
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
        ("discord.com/api/webhooks/10/a-b", "discord://10/a-b"),
        (
            "ptb.discord.com/api/v10/webhooks/10/a?thread_id=7",
            "discord://10/a?thread=7",
        ),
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
        (f"https://discord.com/api/webhooks/{S}", "Copy the whole address"),
        (f"https://api.incident.io/v2/alert_events/http/{S}", "not a valid URL"),
        (f"https://ops:12?{S}@hooks.example/", "Percent-encode"),
        (f"https://ops:a@b/{S}@hooks.example/", "Percent-encode"),
        (f"https://ops:a@b#{S}@hooks.example/", "Percent-encode"),
        (f"https://ops:a@b.org?{S}@hooks.example/", "Percent-encode"),
        (f"mailtos://ops:{S}%cd@smtp.example{MAIL}", "Percent-encode"),
        (f"mailtos://smtp.example{MAIL}&user=u&pass=a;{S}", "Percent-encode"),
        (f"mailtos://u:{S}@smtp.example{MAIL};c@example.org", "Percent-encode"),
        (f"slack://T1/B2/{S}/#ops,#dev", "Percent-encode"),
        (f"mailtos://u:{S}@smtp.example:smtps{MAIL}", "no valid host and port"),
        (f"mailtos://u:{S}@smtp.example:70000{MAIL}", "no valid host and port"),
        (f"mailtos://u:{S}@{MAIL}", "no valid host and port"),
        (f"ntfy://localhost:8080?to={S}", "would send to ntfy.sh"),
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
    ("address", "service"),
    [
        (
            (
                f"a.westus.logic.azure.com:443/{WORKFLOW}?api-version=2016-06-01"
                "&sp=%2Ftriggers%2Fmanual%2Frun&sv=1.0&sig=a-b_C"
            ),
            "Power Automate",
        ),
        (
            (
                "a.b.environment.api.powerplatform.com:443/powerautomate/automations/direct"
                f"/cu/12/{WORKFLOW}?api-version=1&sp=%2Ftriggers%2Fmanual%2Frun&sv=1.0&sig=a"
            ),
            "Power Automate",
        ),
        ("chat.googleapis.com/v1/spaces/A1/messages?key=k-1&token=t%3D", "Google Chat"),
        ("hooks.slack-gov.com/services/T1/B2/abc", "Slack"),
        ("api.eu.squadcast.com/v2/incidents/api/ab12", "Squadcast"),
        ("alert.victorops.com/integrations/generic/20131114/alert/a/b", "Splunk"),
    ],
)
def test_a_converted_address_still_gets_the_message(address, service, transport):
    def parts(url):
        url = urlsplit(url)
        return url.hostname, url.path.rstrip("/"), parse_qs(url.query)

    converted = parse_channel_url(f"https://{address}")
    _, (request,) = transport(converted.url, [ServiceMessage("a", "b", "failure", "")])

    assert converted.service.startswith(service)
    assert converted.redacted.endswith("://…")
    assert parts(request.url) == parts(f"https://{address}")


@pytest.mark.parametrize(
    "address",
    [
        f"a.westus.logic.azure.com/{WORKFLOW}?sig=a#webhook",
        "discord.com/api/webhooks/10/a/slack",
        "notica.usa.example/hook",
        "hooks:8080/notify/ops@example.org",
        "ntfy.sh/alerts?auth=QmVhcmVyIHRrX2E",
        "u:p@hooks.example:8443/a@b/c?to=d@example.org",
    ],
)
def test_other_addresses_stay_webhooks(address):
    url = f"https://{address}"

    assert parse_channel_url(url)[:2] == (url, "Webhook")


def urls_with_a_login():
    """Yield a URL for each service that takes a user name, password and server."""
    for plugin in N_MGR.plugins():
        if any("{user}:{password}@{host}" in each for each in plugin.templates):
            scheme = plugin.secure_protocol or plugin.protocol
            scheme = scheme if isinstance(scheme, str) else scheme[0]
            for rest in ("/topic", MAIL, "/15551234567/15551234568"):
                url = f"{scheme}://{{}}@server.example{rest}"
                with suppress(SpecError):
                    if load_plugin(parse_channel_url(url.format("u:p")).url).password:
                        yield url
                        break


def test_every_scheme_reads_reserved_characters_in_a_password_or_refuses_them():
    urls = list(urls_with_a_login())
    passwords = [
        *(
            f"{start}{mark}r2027"
            for start in ("Wint", "70000")
            for mark in "@:/?#[]&;=+"
        ),
        *(f"12{mark}r2027" for mark in "@:?#[]&;=+"),
        *("a@b/c", "a@b?c", "a@b#c", "a@@b::c", "70000/", "Wint/", "@", "a@b.C7/d"),
    ]
    assert len(urls) > 15

    for url, password in product(urls, passwords):
        encoded = url.format(f"ops:{quote(password, safe='')}")
        if re.search("[/?#]", password):
            with pytest.raises(SpecError, match="Percent-encode"):
                parse_channel_url(url.format(f"ops:{password}"))
        given = (
            encoded if re.search("[/?#]", password) else url.format(f"ops:{password}")
        )
        plugin = load_plugin(parse_channel_url(given).url)
        assert (plugin.host, plugin.password) == ("server.example", password), url


def test_a_user_name_may_be_an_address():
    address = parse_channel_url(f"mailtos://ops@example.org:{S}@smtp.example{MAIL}")

    plugin = load_plugin(address.url)
    assert (plugin.user, plugin.password) == ("ops@example.org", S)
    assert plugin.smtp_host == "smtp.example"
    assert address.redacted == "mailtos://smtp.example:587/…"


@pytest.mark.parametrize(
    "url",
    [
        "mailtos://u:p@smtp.example.org/ops@example.org",
        f"mailto://postfix:25{MAIL}",
        "mailto://postfix:25/ops@example.org?from=a@example.org",
        "matrixs://u:p@synapse/@ops:example.org",
        f"mailtos://u:p@smtp.example:465{MAIL}&mode=starttls",
        "matrixs://u:p@matrix.example/#ops:matrix.example/@me:matrix.example",
        f"rockets://bot:{'a' * 17}/{'b' * 48}@chat.example/#ops",
        "tgram://123456789:abc/@channel",
        "sendgrid://key:a@example.org/b@example.org",
    ],
)
def test_an_unambiguous_url_is_stored_as_it_is(url):
    assert parse_channel_url(url).url == url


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
