"""Response serializer for the panel's etcd credentials."""

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.clusters.credentials import CredentialsView


@derived_from(CredentialsView)
class LoginAnswer(Answer):
    """The panel's etcd credentials for a cluster."""

    user = described("etcd user; empty if the panel has no credentials.")
    reason = described("Why the credentials cannot be used; usually empty.")
    cure = described("What to do.")
