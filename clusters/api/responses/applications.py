"""Response serializers for example clients and new applications."""

from clusters.api.responses.base import Answer
from clusters.api.responses.certificates import IssuedCertificateAnswer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.applications import ApplicationView
from clusters.queries.clusters.connection_examples import Example


@derived_from(Example, exclude={"uses_gateway"})
class ClientExampleAnswer(Answer):
    """A program that writes and reads a key, or the settings of a service."""

    language = described("Such as `etcdctl`, `curl` or `python`.", source="key")
    help = described("Where it works, and what it needs.")


@derived_from(ApplicationView)
class ApplicationAnswer(Answer):
    """A new application, with the only copy of its secrets."""

    name = described("The name of its etcd user and role.")
    prefix = described("The prefix of the examples; `access` tells what it may do.")
    access = described("Its permissions, in words. New credentials do not change them.")
    login = described("`certificate` or `password`.")
    example_key = described("The key that the examples write.")
    is_enforced = described("False while authentication is off.")
    after_enabling = described(
        "What enabling authentication means for the examples. `GET example/` "
        "with `application` returns the current ones."
    )
    password = described("Null if it logs in by certificate. It is not stored.")
    certificate = IssuedCertificateAnswer(
        allow_null=True, help_text="Null if the cluster has no TLS."
    )
    examples = ClientExampleAnswer(many=True)
