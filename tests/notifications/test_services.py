"""The requests that Apprise's plugins build. No request leaves the process."""

import json

import pytest

from clusters.core.notifications.message import ServiceMessage

LINK = "http://127.0.0.1:8000/clusters/a_b/"
HOSTILE = '<!channel> <@U1> @here <at user_id="all"></at> <b>x</b> [a](b) *c* & d'
MESSAGE = ServiceMessage(
    f"[Critical] {HOSTILE}", f"{HOSTILE}\nNext step\n{LINK}", "failure", LINK
)
SLACK, WECOM, FEISHU = "slack://T1/B2/abc", "wecombot://ab-12", "feishu://ab-12"
DINGTALK, TELEGRAM = "dingtalk://ab12", "tgram://123456789:abc/1234"


@pytest.fixture
def send(transport):
    """Return a function that gives the result and the bodies."""

    def run(url, *messages, answer=b"ok", status=200):
        result, requests = transport(
            url, messages or [MESSAGE], lambda _: (status, answer)
        )
        return result, [json.loads(each.body) for each in requests]

    return run


def visible(text):
    return text.replace("\u200b", "")


@pytest.mark.parametrize("url", [SLACK, DINGTALK, FEISHU, WECOM, TELEGRAM])
@pytest.mark.parametrize("options", ["", "?format=markdown"])
def test_no_mention_tag_or_link_reaches_a_chat_service(send, url, options):
    answer = b'{"errcode": 0}' if url == DINGTALK else b"ok"
    result, (body,) = send(url + options, answer=answer)

    sent = json.dumps(body, ensure_ascii=False)
    assert not result.error
    assert LINK in sent
    for markup in ("<!channel", "<@U1", "@here", "<at ", "<b>x", "[a](b)"):
        assert markup not in sent


def test_slack_gets_escaped_text_without_markdown(send):
    _, (body,) = send(SLACK)

    assert body["mrkdwn"] is False
    assert "&lt;b&gt;x&lt;/b&gt; [a](b) *c* &amp; d" in visible(
        body["attachments"][0]["text"]
    )


def test_telegram_gets_escaped_html_with_its_lines(send):
    _, (body,) = send(TELEGRAM)

    assert body["parse_mode"] == "HTML"
    *_, cause, step, link = visible(body["text"]).splitlines()
    assert cause.endswith("&lt;b&gt;x&lt;/b&gt; [a](b) *c* &amp; d")
    assert (step, link) == ("Next step", LINK)


@pytest.mark.parametrize("url", [DINGTALK, FEISHU, WECOM])
def test_the_other_chat_services_get_a_text_message_that_reads_the_same(send, url):
    _, (body,) = send(url)

    text = body["content"]["text"] if url == FEISHU else body["text"]["content"]
    assert visible(text).endswith(MESSAGE.text)


def test_pagerduty_resolves_the_incident_that_it_opened(send):
    opened = MESSAGE._replace(incident_key="key-1", subject="shop")
    url = "pagerduty://routing@api?action=trigger&dedup=fixed"

    result, (trigger, resolve) = send(
        url, opened, opened._replace(type="success"), status=202
    )

    assert not result.error
    assert (trigger["event_action"], trigger["dedup_key"]) == ("trigger", "key-1")
    assert trigger["payload"]["severity"] == "critical"
    assert trigger["payload"]["source"] == "shop"
    assert trigger["payload"]["component"] == "etcd"
    assert trigger["payload"]["custom_details"] == {"message": MESSAGE.text}
    assert trigger["links"] == [{"href": LINK}]
    assert resolve == {
        "routing_key": "routing",
        "event_action": "resolve",
        "dedup_key": "key-1",
    }


@pytest.mark.parametrize(
    ("url", "answer", "status", "error"),
    [
        (DINGTALK, b'{"errcode": 310000, "errmsg": "ab12"}', 200, "error code 310000"),
        (WECOM, b'{"errcode": 93000}', 200, "error code 93000"),
        (FEISHU, b'{"code": 19021}', 200, "code 19021. The bot requires a signature"),
        (FEISHU, b'{"code": 9499}', 200, "error code 9499."),
        ("lark://abcd-1234", b'{"code": 11232}', 200, "11232. The bot is being thr"),
        (f"{SLACK}?optional=yes&retry=3", b"no_service", 404, "HTTP 404"),
    ],
)
def test_a_refusal_is_a_failure_even_with_http_200(send, url, answer, status, error):
    result, bodies = send(url, answer=answer, status=status)

    assert error in str(result.error)
    assert len(bodies) == 1


@pytest.mark.parametrize(("url", "code"), [(FEISHU, 0), ("json://example.org", 200)])
def test_a_code_that_means_success_is_no_refusal(send, url, code):
    result, _ = send(url, answer=b'{"code": %d}' % code)

    assert not result.error


def test_pagerduty_keeps_the_source_and_component_of_the_url(send):
    opened = MESSAGE._replace(incident_key="key-1", subject="shop")

    _, (body,) = send("pagerduty://routing@api/berlin/store", opened)

    assert body["payload"]["source"] == "berlin"
    assert body["payload"]["component"] == "store"


def test_a_message_for_which_a_plugin_sends_nothing_fails(send):
    result, bodies = send("opsgenie://key", MESSAGE._replace(type="info"))

    assert bodies == []
    assert "Nothing was sent" in str(result.error)
