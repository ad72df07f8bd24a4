"""The endpoints at which this worker reaches an external cluster."""

from contextlib import suppress

from clusters.core.errors import BackendError
from clusters.core.etcd.access import Endpoint, MemberAccess
from clusters.core.external.settings import ConnectionSettings
from clusters.core.text import say
from clusters.drivers.ssh import SshConnection
from clusters.engine.member_access import LOGIN_SECONDS, with_tunnel


def endpoint_access(
    settings: ConnectionSettings, ssh: SshConnection | None, url: str
) -> MemberAccess:
    """Return the access to one endpoint; `ssh` is the connection to the `via` host.

    This is the only place that pairs the credentials with an address. A frozen plan
    can name an endpoint that the user has removed since.
    """
    if url not in settings.endpoints or (settings.via and ssh is None):
        raise BackendError(
            say("The connection settings no longer include {url}.", url=url),
            code="endpoint_removed",
            advice=say("Try again."),
        )
    if ssh is not None:
        with suppress(BackendError):  # a call through the tunnel fails likewise
            ssh.connect(LOGIN_SECONDS)
    metrics_url = settings.metrics_urls.get(url)
    return MemberAccess(
        client=_endpoint(url, ssh),
        metrics=_endpoint(metrics_url, ssh) if metrics_url else None,
        credentials=settings.credentials,
    )


def _endpoint(url: str, ssh: SshConnection | None) -> Endpoint:
    direct = Endpoint.from_url(url)
    return direct if ssh is None else with_tunnel(direct, direct.host.strip("[]"), ssh)
