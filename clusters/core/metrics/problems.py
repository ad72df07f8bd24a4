"""Why a member has no metrics."""

from enum import StrEnum

from clusters.core.text import Text, say


class ScrapeProblem(StrEnum):
    """The stable code of a failed scrape."""

    MEMBER_DOWN = "member_down"
    NO_ENDPOINT = "no_endpoint"
    NO_RESPONSE = "no_response"
    REFUSED = "refused"
    NOT_SERVED = "not_served"
    NOT_A_MEMBER = "not_a_member"
    OTHER_MEMBER = "other_member"

    @property
    def text(self) -> Text:
        return _TEXTS[self]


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
}
