"""Why an endpoint of an external cluster cannot be used.

Unavailable means that the settings may be right. Any other error needs a change.
"""

from clusters.core.errors import BackendError, Unavailable
from clusters.core.etcd.ids import as_hex
from clusters.core.text import Text, join_sentences, quote, say

OTHER_CLUSTER, SILENT = "endpoint_other_cluster", "endpoint_silent"
NOT_CONNECTED = {
    *("endpoint_refused", "endpoint_unreachable"),
    *("endpoint_unresolved", "endpoint_not_allowed"),
}
CHECK_INITIAL_CLUSTER = say(
    "To form one cluster, members need the same --initial-cluster, with all of them, "
    "at their first start; later it is ignored. Save a snapshot of each, keep one, "
    "and add the others with etcdctl member add and empty data directories."
)


def quote_reason(reason: str) -> Text:
    """Quote another program's words as the end of a sentence."""
    return say("{reason}.", reason=quote(reason.rstrip(". \n")))


def unresolved_error(url: str) -> Unavailable:
    return Unavailable(
        say("The host name in {url} cannot be resolved.", url=url),
        code="endpoint_unresolved",
        advice=say(
            "Names of containers and pods resolve only in their own network. Use an "
            "address that the panel can reach, or connect through an SSH host."
        ).or_standalone(
            say(
                "Names of containers and pods resolve only in their own network. Give "
                "an address that can be reached from here."
            )
        ),
    )


def forbidden_error(url: str, reason: Text) -> Unavailable:
    text = say("The host name in {url} resolves to a forbidden address.", url=url)
    return Unavailable(
        join_sentences(text, reason),
        code="endpoint_not_allowed",
        advice=say("Correct the name or its DNS record."),
    )


def refused_error(url: str) -> Unavailable:
    return Unavailable(
        say("{url} refuses connections.", url=url),
        code="endpoint_refused",
        advice=say(
            "Check that etcd is running and that --listen-client-urls includes this "
            "address. If it listens only on loopback, connect through an SSH host."
        ).or_standalone(
            say(
                "Check that etcd runs and that --listen-client-urls includes this "
                "address. If it listens only on loopback, run diagnose on its machine."
            )
        ),
    )


def unreachable_error(url: str) -> Unavailable:
    return Unavailable(
        say("A connection to {url} timed out or found no route.", url=url),
        code="endpoint_unreachable",
        advice=say(
            "Check the address, the machine and its firewall, or connect through an "
            "SSH host."
        ).or_standalone(say("Check the address, the machine and its firewall.")),
    )


def silent_error(url: str) -> Unavailable:
    return Unavailable(
        say("{url} accepts connections but does not answer.", url=url),
        code=SILENT,
        advice=say(
            "A member that has just started is silent until it has a quorum: start the "
            "others, and check their peer ports and certificates. Otherwise it is "
            "frozen or has a slow disk, or a load balancer has no member to forward to."
        ),
    )


def tunnel_error(url: str, cause: BackendError) -> Unavailable:
    return Unavailable(
        say("The SSH tunnel to {url} failed. {why}", url=url, why=cause.text),
        code="endpoint_tunnel_failed",
        advice=cause.advice,
    )


def peer_port_error(url: str) -> BackendError:
    return BackendError(
        say("{url} is etcd's peer port, not its client port.", url=url),
        code="endpoint_is_peer_port",
        advice=say("Use the port in --listen-client-urls, usually 2379."),
    )


def needs_https_error(url: str) -> BackendError:
    return BackendError(
        say("{url} expects TLS, but the endpoint says http.", url=url),
        code="endpoint_needs_https",
        advice=say(
            "Use {url}, with the cluster's CA.", url=url.replace("http:", "https:", 1)
        ),
    )


def needs_http_error(url: str) -> BackendError:
    return BackendError(
        say("{url} does not use TLS, but the endpoint says https.", url=url),
        code="endpoint_needs_http",
        advice=say("Use {url}.", url=url.replace("https:", "http:", 1)),
    )


def without_grpc_error(url: str) -> BackendError:
    return BackendError(
        say("{url} serves etcd's HTTP pages but not gRPC.", url=url),
        code="endpoint_without_grpc",
        advice=say(
            "Use the port in --listen-client-urls. A load balancer must forward TCP, "
            "not HTTP."
        ),
    )


def not_etcd_error(url: str) -> BackendError:
    return BackendError(
        say("The program at {url} is not etcd, or does not serve its v3 API.", url=url),
        code="endpoint_not_etcd",
        advice=say("Use the port in --listen-client-urls, usually 2379."),
    )


def metrics_port_error(url: str) -> BackendError:
    return BackendError(
        say("{url} is etcd's metrics port, not its client port.", url=url),
        code="endpoint_not_etcd",
        advice=say(
            "Use the port in --listen-client-urls, usually 2379, and give this one as "
            "its metrics URL (--metrics-url)."
        ),
    )


def rejected_error(url: str, message: str) -> Unavailable:
    return Unavailable(
        say(
            "{url} did not report its status: {why}", url=url, why=quote_reason(message)
        ),
        code="endpoint_failed",
        advice=say("Check etcd's log."),
    )


def other_cluster_error(url: str, found: int, expected: int) -> BackendError:
    return BackendError(
        say(
            "{url} belongs to another cluster: its ID is {found}, not {expected}.",
            url=url,
            found=as_hex(found),
            expected=as_hex(expected),
        ),
        code=OTHER_CLUSTER,
        advice=say(
            "If you restored or recreated the cluster, accept the new ID. Otherwise "
            "correct the endpoints in the connection settings."
        ).or_standalone(
            say("This report does not cover it. Diagnose each cluster separately.")
        ),
    )


def mixed_clusters_error(one: str, other: str, *, is_alone: bool) -> BackendError:
    """With `is_alone`, one of them is the only member of its cluster."""
    advice = say(
        "Connect each cluster separately, with its own endpoints."
    ).or_standalone(say("Diagnose each cluster separately."))
    if is_alone:
        cause = say("A member that was started alone is a cluster of one member.")
        advice = join_sentences(advice, cause, CHECK_INITIAL_CLUSTER)
    return BackendError(
        say("{one} and {other} belong to different clusters.", one=one, other=other),
        code="endpoints_of_two_clusters",
        advice=advice,
    )


def mixed_backends_error(url: str) -> BackendError:
    return BackendError(
        say("{url} forwards to members of different clusters.", url=url),
        code="endpoints_of_two_clusters",
        advice=say("Correct the load balancer, or give an endpoint for each member."),
    )


def login_needed_error(url: str) -> BackendError:
    return BackendError(
        say("{url} requires authentication, and no user was given.", url=url),
        code="login_needed",
        advice=say(
            "Give the name and password of an etcd user with the root role."
        ).or_standalone(
            say("Give an etcd user with the root role as --user, and its password.")
        ),
    )


def login_refused_error(url: str, user: str) -> BackendError:
    return BackendError(
        say(
            "{url} rejected the user {user} or its password.", url=url, user=quote(user)
        ),
        code="login_refused",
        advice=say(
            "Give the name and password of an etcd user with the root role."
        ).or_standalone(
            say("Give an etcd user with the root role as --user, and its password.")
        ),
    )


def login_without_quorum_error() -> Unavailable:
    return Unavailable(
        say("etcd cannot authenticate users without a quorum."),
        code="login_without_quorum",
        advice=say("Start a majority of the members."),
    )


def learner_error(url: str) -> Unavailable:
    return Unavailable(
        say("{url} is a learner, which cannot authenticate users.", url=url),
        code="endpoint_is_learner",
        advice=say("Promote it, or use the endpoints of the voting members."),
    )


def status_needs_root_error(url: str, user: str, *, has_login: bool) -> BackendError:
    return BackendError(
        say(
            "The etcd release at {url} reports its status only to users with the root "
            "role, which {user} lacks.",
            url=url,
            user=quote(user),
        ),
        code="status_needs_root",
        advice=grant_root_advice(user, has_login=has_login),
    )


def grant_root_advice(user: str, *, has_login: bool) -> Text:
    """Without a login, `user` is a common name, which etcd may not know as a user."""
    if not has_login:
        return say(
            "Without a password, etcd takes the client certificate's common name as "
            "the user. Give the name and password of a user with the root role, or "
            "create this user if it is missing (etcdctl user add {user} --no-password) "
            "and grant the role (etcdctl user grant-role {user} root).",
            user=quote(user),
        )
    return say(
        "Grant the role (etcdctl user grant-role {user} root), or set other "
        "credentials.",
        user=quote(user),
    )


def wrong_member_error(url: str, name: str) -> Unavailable:
    return Unavailable(
        say("{url} led to other members than {name}.", url=url, name=name),
        code="endpoint_other_member",
        advice=say("Add an endpoint for this member."),
    )


def needs_member_error(url: str) -> BackendError:
    return BackendError(
        say("{url} is a gRPC proxy, which cannot address a single member.", url=url),
        code="endpoint_is_proxy",
        advice=say("Give an endpoint for each member."),
    )
