"""The login that the panel has to a cluster; nobody is ever shown the password."""

from dataclasses import dataclass

from clusters.models.cluster_login import LoginLostError
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.texts import translate


@dataclass(frozen=True, kw_only=True, slots=True)
class CredentialsView:
    """`user` is empty when there is none. `reason` says why it cannot be used, and
    `cure` what to do."""

    user: str = ""
    reason: str = ""
    cure: str = ""


def cluster_credentials(name: str) -> CredentialsView:
    """NotFoundError when there is no such cluster."""
    try:
        credentials = find_cluster(name).login
    except LoginLostError as error:
        return CredentialsView(
            reason=translate(error.text), cure=translate(error.advice)
        )
    return CredentialsView(user=credentials.user if credentials else "")
