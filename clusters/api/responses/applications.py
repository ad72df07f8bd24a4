"""Response serializers for a new application."""

from clusters.api.responses.base import Answer
from clusters.api.responses.certificates import IssuedCertificateAnswer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.applications import ApplicationView
from clusters.queries.clusters.connection_examples import Example


@derived_from(Example, exclude=("uses_gateway",))
class ApplicationExampleAnswer(Answer):
    """Commands or code that write and read a key under the prefix."""

    location = described("Where it runs: `machine`, `container` or `remote`.")
    language = described("Such as `etcdctl`, `curl` or `python`.", source="key")
    text = described(
        "It reads the certificate's files from the current folder, and the password "
        "from `ETCD_PASSWORD`."
    )


@derived_from(ApplicationView)
class ApplicationAnswer(Answer):
    """A new application, with the only copy of its secrets."""

    name = described("The name of its etcd user and role.")
    login = described("`certificate` or `password`.")
    example_key = described("The key that the examples write.")
    is_enforced = described("False while authentication is off.")
    after_enabling = described("What enabling authentication means for the examples.")
    password = described("Null if it logs in by certificate. It is not stored.")
    certificate = IssuedCertificateAnswer(
        allow_null=True, help_text="Null if the cluster has no TLS."
    )
    examples = ApplicationExampleAnswer(many=True)
