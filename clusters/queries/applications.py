"""An application's credentials, and the examples that use them."""

from dataclasses import dataclass, field

from clusters.core.auth.applications import Application, Login, find_application
from clusters.core.auth.state import AuthState
from clusters.core.errors import field_error
from clusters.core.text import say
from clusters.core.tls.client_certificates import issuing_generation
from clusters.models.external_rules import require_managed
from clusters.queries.authentication import is_auth_enabled, last_known_auth
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.clusters.connection_examples import Example, find_example
from clusters.queries.clusters.credential_examples import application_examples
from clusters.queries.clusters.detail import ClusterPage, cluster_page
from clusters.queries.texts import translate
from clusters.queries.tls.client_certificates import IssuedCertificate, certificate_list


@dataclass(frozen=True, kw_only=True, slots=True)
class AddedApplication:
    """A new application, with the only copy of its password and key."""

    application: Application
    is_enforced: bool
    password: str | None = field(repr=False)
    certificate: IssuedCertificate | None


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
    examples: tuple[Example, ...]


def application_view(cluster_name: str, added: AddedApplication) -> ApplicationView:
    application, is_enforced = added.application, added.is_enforced
    page = cluster_page(cluster_name)
    tabs = application_examples(page, application, is_enforced=is_enforced).locations
    return ApplicationView(
        name=application.name,
        prefix=application.prefix,
        login=application.login.value,
        example_key=application.example_key,
        is_enforced=is_enforced,
        after_enabling="" if is_enforced else describe_enabling(cluster_name),
        password=added.password,
        certificate=added.certificate,
        examples=tuple(tab.with_notes(one) for tab in tabs for one in tab.examples),
    )


def find_client_example(
    cluster: ClusterPage, language: str, location: str, application: str = ""
) -> Example:
    """Return one of Connect's examples, or of the application with this name."""
    require_managed(cluster.name)
    if not application:
        return find_example(cluster, language, location)
    state, _seen_at = last_known_auth(cluster.name) or (AuthState(), None)
    if not (found := existing_application(cluster.name, application.strip(), state)):
        text = say(
            "The panel knows no application named {name}: a user with only a role of "
            "its name, which has one prefix.",
            name=application,
        )
        raise field_error("application", "no_such_application", text)
    is_enforced = is_auth_enabled(cluster.name)
    among = application_examples(cluster, found, is_enforced=is_enforced)
    first = next((example.key for example in among.languages), "")
    return find_example(cluster, language or first, location, among)


def existing_application(
    cluster_name: str, user: str, state: AuthState
) -> Application | None:
    """Return the application that a user is; it logs in as its newest certificate."""
    login = Login.PASSWORD
    if issues_certificates(cluster_name):
        own = (row for row in certificate_list(cluster_name) if row.name == user)
        for_gateway = next((row.for_gateway for row in own), False)
        login = Login.PASSWORD if for_gateway else Login.CERTIFICATE
    return find_application(user, state, login)


def issues_certificates(cluster_name: str) -> bool:
    """Return whether all members have TLS, so that applications get certificates."""
    cluster = find_cluster(cluster_name)
    return issuing_generation(cluster.to_spec(cluster.members.all())) is not None


def describe_enabling(cluster_name: str) -> str:
    """Say what enabling authentication means for an application's examples."""
    text = say("The examples keep working when you enable it.")
    if not issues_certificates(cluster_name):
        text = say(
            "Python, Java and Node.js cannot log in yet: once you enable it, switch to "
            "their new examples, which use the password. The others keep working."
        )
    return translate(text)
