"""An application's credentials, and the examples that use them."""

from dataclasses import dataclass, field, replace

from clusters.core.auth.applications import Application
from clusters.core.text import say
from clusters.core.tls.client_certificates import issuing_generation
from clusters.core.tls.snippets import Snippet, client_snippets
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.clusters.client_bundle import client_bundle
from clusters.queries.clusters.client_commands import snippet_target
from clusters.queries.clusters.detail import ClusterPage, cluster_page
from clusters.queries.texts import translate
from clusters.queries.tls.client_certificates import IssuedCertificate


@dataclass(frozen=True, kw_only=True, slots=True)
class AddedApplication:
    """A new application, with the only copy of its password and key."""

    application: Application
    is_enforced: bool
    password: str | None = field(repr=False)
    certificate: IssuedCertificate | None


@dataclass(frozen=True, kw_only=True, slots=True)
class ApplicationExample:
    """One example for one client location."""

    location: str
    language: str
    title: str
    text: str
    help: str


@dataclass(frozen=True, kw_only=True, slots=True)
class ApplicationView:
    """A new application with its secrets and examples, for programs."""

    name: str
    prefix: str
    login: str
    example_key: str
    is_enforced: bool
    after_enabling: str
    password: str | None = field(repr=False)
    certificate: IssuedCertificate | None
    examples: tuple[ApplicationExample, ...]


def application_view(cluster_name: str, added: AddedApplication) -> ApplicationView:
    application, is_enforced = added.application, added.is_enforced
    page = cluster_page(cluster_name)
    examples = application_examples(page, application, is_enforced=is_enforced)
    return ApplicationView(
        name=application.name,
        prefix=application.prefix,
        login=application.login.value,
        example_key=application.example_key,
        is_enforced=is_enforced,
        after_enabling="" if is_enforced else describe_enabling(cluster_name),
        password=added.password,
        certificate=added.certificate,
        examples=tuple(
            ApplicationExample(
                location="machine",
                language=each.key,
                title=each.title,
                text=each.text,
                help=translate(each.help),
            )
            for each in examples["snippets"]
        ),
    )


def issues_certificates(cluster_name: str) -> bool:
    """Return whether all members have TLS, so that applications get certificates."""
    cluster = find_cluster(cluster_name)
    return issuing_generation(cluster.to_spec(cluster.members.all())) is not None


def application_examples(
    cluster: ClusterPage, application: Application, *, is_enforced: bool
) -> dict[str, list[Snippet]]:
    """Return the examples that work with the application's credentials."""
    target = snippet_target(cluster, wants_login=is_enforced)
    target = replace(target, key=application.example_key, user=application.name)
    return {"snippets": list(client_snippets(target)) if target.endpoints else []}


def application_files(cluster_name: str, added: AddedApplication) -> dict[str, str]:
    """Return the files of the application's certificate, if it has one, by name."""
    return client_bundle(cluster_name, added.certificate) if added.certificate else {}


def describe_enabling(cluster_name: str) -> str:
    """Say what enabling authentication means for an application's examples."""
    text = say("The examples keep working when you enable it.")
    if not issues_certificates(cluster_name):
        text = say(
            "Python, Java and Node.js cannot log in while it is off, so their examples "
            "do not. Once you enable it, they are refused until you use the examples "
            "with a login. The other examples keep working."
        )
    return translate(text)
