"""The steps that keep clients of etcd's HTTP gateway working with authentication."""

from dataclasses import dataclass

from clusters.core.text import Text, say
from clusters.core.tls.snippets import Target, curl_snippet, patroni_snippet


@dataclass(frozen=True, slots=True)
class GatewayStep:
    """One step, with the commands or settings for it."""

    key: str
    text: Text
    code: str = ""


def gateway_steps(cluster: str, target: Target) -> tuple[GatewayStep, ...]:
    """Return the steps in order, for a `target` that wants a login."""
    user = GatewayStep(
        "user",
        say("Give each client a user with a password. For Patroni:"),
        f"etcdpanel etcd-role add {cluster} patroni\n"
        f"etcdpanel etcd-role grant-permission {cluster} patroni readwrite "
        "/service/ --prefix\n"
        f"etcdpanel etcd-user add {cluster} patroni --role patroni",
    )
    settings = GatewayStep(
        "settings",
        say("Add the user and its password to the configuration of each Patroni node:"),
        patroni_snippet(target).text,
    )
    curl = GatewayStep(
        "curl",
        say(
            "Make curl log in first, with the variables ETCD_USER and ETCD_PASSWORD. "
            "This also works while authentication is off:"
        ),
        curl_snippet(target).text,
    )
    enable = GatewayStep(
        "enable",
        say("Enable authentication here. Patroni logs in and keeps its leader."),
    )
    apisix = GatewayStep(
        "apisix",
        say(
            "APISIX does not start with a password while authentication is off. So "
            "only now set user and password under deployment.etcd, and run this on "
            "each of its hosts. Until then, its routes cannot change:"
        ),
        "apisix reload",
    )
    if not target.has_tls:
        reload = GatewayStep(
            "reload",
            say("On a Patroni host, reload the configuration. SCOPE is its cluster:"),
            "patronictl reload SCOPE --force",
        )
        return user, settings, reload, curl, enable, apisix
    return user, _certificate(cluster), settings, *_RESTART, curl, enable, apisix


def _certificate(cluster: str) -> GatewayStep:
    return GatewayStep(
        "certificate",
        say(
            "Issue a gateway certificate for each client, and replace its client.crt "
            "and client.key. It also works while authentication is off:"
        ),
        f"etcdpanel certificate issue {cluster} patroni gateway --for-gateway",
    )


# Patroni keeps its connections, and with them the old certificate, through a reload.
_RESTART = (
    GatewayStep(
        "pause",
        say(
            "On a Patroni host, pause Patroni, so that restarting it neither stops "
            "PostgreSQL nor causes a failover:"
        ),
        "patronictl pause --wait",
    ),
    GatewayStep(
        "restart",
        say("Restart Patroni on each node. A reload keeps the old certificate:"),
        "sudo systemctl restart patroni",
    ),
    GatewayStep("resume", say("Resume Patroni:"), "patronictl resume --wait"),
)
