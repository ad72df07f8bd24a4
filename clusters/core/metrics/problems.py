"""Why a member has no metrics."""

from enum import StrEnum

from clusters.core.text import Text, say

METRICS_URL_ADVICE = say(
    "If etcd has a metrics port (--listen-metrics-urls; 2381 with k3s, RKE2 and "
    "kubeadm), give it as the endpoint's metrics URL (--metrics-url)."
)


class ScrapeProblem(StrEnum):
    """The stable code of a failed scrape."""

    MEMBER_DOWN = "member_down"
    NO_ENDPOINT = "no_endpoint"
    NO_RESPONSE = "no_response"
    REFUSED = "refused"
    NOT_SERVED = "not_served"
    NOT_A_MEMBER = "not_a_member"
    OTHER_MEMBER = "other_member"
    URL_NO_RESPONSE = "metrics_url_no_response"
    URL_NOT_A_MEMBER = "metrics_url_not_a_member"
    URL_OTHER_MEMBER = "metrics_url_other_member"
    # Causes of URL_NO_RESPONSE, which only the test of a URL looks for.
    URL_CLOSED = "metrics_url_no_response:closed"
    URL_NEEDS_HTTPS = "metrics_url_no_response:https"
    URL_NEEDS_HTTP = "metrics_url_no_response:http"

    @property
    def code(self) -> str:
        return self.value.partition(":")[0]

    @property
    def text(self) -> Text:
        """Return the cause and the fix, for a member of an external cluster."""
        return self.describe(is_managed=False)

    def describe(self, *, is_managed: bool) -> Text:
        if is_managed or self not in _CURED_BY_URL:
            return _TEXTS[self]
        return say("{first} {then}", first=_TEXTS[self], then=METRICS_URL_ADVICE)


# Something other than the member answers at its metrics URL.
WRONG_URL = {ScrapeProblem.URL_NOT_A_MEMBER, ScrapeProblem.URL_OTHER_MEMBER}
_CURED_BY_URL = {
    ScrapeProblem.NO_RESPONSE,
    ScrapeProblem.REFUSED,
    ScrapeProblem.NOT_SERVED,
}
_TEXTS = {
    ScrapeProblem.MEMBER_DOWN: say("The member does not answer health checks."),
    ScrapeProblem.NO_ENDPOINT: say(
        "The panel has no endpoint for the member. Add one to the connection settings."
    ),
    ScrapeProblem.NO_RESPONSE: say(
        "The client port sends no usable response for /metrics. With "
        "--listen-client-http-urls, etcd serves metrics on another port."
    ),
    ScrapeProblem.REFUSED: say(
        "The endpoint denies access to /metrics. Allow that path in the proxy in front "
        "of etcd."
    ),
    ScrapeProblem.NOT_SERVED: say(
        "The endpoint answers /metrics with an error or a redirect. Connect to the "
        "member directly, or forward that path."
    ),
    ScrapeProblem.NOT_A_MEMBER: say(
        "The endpoint's /metrics are not those of an etcd member. It may be a proxy; "
        "connect to the member directly."
    ),
    ScrapeProblem.OTHER_MEMBER: say(
        "Another member answered at the member's endpoint. Behind a load balancer, add "
        "an endpoint for each member."
    ),
    ScrapeProblem.URL_NO_RESPONSE: say(
        "The metrics URL sends no usable response. Check its scheme, host and port "
        "against --listen-metrics-urls, and for https the certificates. k3s and RKE2 "
        "listen only on loopback unless they have --etcd-expose-metrics."
    ),
    ScrapeProblem.URL_CLOSED: say(
        "The metrics URL refuses connections. Check its host and port against "
        "--listen-metrics-urls. k3s and RKE2 listen only on loopback unless they have "
        "--etcd-expose-metrics."
    ),
    ScrapeProblem.URL_NEEDS_HTTPS: say(
        "The metrics port expects TLS. Begin its URL with https."
    ),
    ScrapeProblem.URL_NEEDS_HTTP: say(
        "The metrics port does not use TLS. Begin its URL with http."
    ),
    ScrapeProblem.URL_NOT_A_MEMBER: say(
        "The metrics URL answers /metrics with an error, a redirect or something other "
        "than an etcd member's metrics. Use a URL from --listen-metrics-urls."
    ),
    ScrapeProblem.URL_OTHER_MEMBER: say(
        "The metrics URL belongs to another member than its endpoint. Give each "
        "endpoint its own member's URL, as ENDPOINT=URL."
    ),
}
