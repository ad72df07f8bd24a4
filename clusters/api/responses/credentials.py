"""Response serializer for the panel's etcd credentials."""

from rest_framework.serializers import CharField

from clusters.api.responses.base import Answer


class LoginAnswer(Answer):
    """The panel's etcd credentials for a cluster."""

    user = CharField(help_text="etcd user; empty if the panel has no credentials.")
    reason = CharField(help_text="Why the credentials cannot be used; usually empty.")
    cure = CharField(help_text="What to do.")
