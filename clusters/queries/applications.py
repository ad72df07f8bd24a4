"""An application's credentials, and the examples that use them."""

from dataclasses import dataclass, field, replace

from clusters.core.auth.applications import Application, Login, find_application
from clusters.core.auth.enforcement import find_sign_of_clients, not_enforced_warning
from clusters.core.auth.state import AuthState
from clusters.core.errors import Problem, field_error
from clusters.core.text import NOTHING, join_sentences, say
from clusters.core.tls.client_certificates import issuing_generation
from clusters.queries.authentication import cluster_clients, is_auth_enabled
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.clusters.connection_examples import Example, find_example
from clusters.queries.clusters.credential_examples import application_examples
from clusters.queries.clusters.detail import ClusterPage, cluster_page
from clusters.queries.texts import translate
from clusters.queries.tls.client_certificates import (
    CertificateRow,
    CertificateStatus,
    IssuedCertificate,
    certificate_list,
    trusted_generations,
)


@dataclass(frozen=True, kw_only=True, slots=True)
class AddedApplication:
    """A new application, with the only copy of its password and key."""

    application: Application
    is_enforced: bool
    enabled_authentication: bool
    password: str | None = field(repr=False)
    certificate: IssuedCertificate | None


@dataclass(frozen=True, kw_only=True, slots=True)
class ApplicationView:
    """A new application with its secrets and examples, for programs."""

    name: str
    prefix: str
    access: str
    login: str
    example_key: str
    is_enforced: bool
    after_enabling: str
    password: str | None = field(repr=False)
    certificate: IssuedCertificate | None
    examples: tuple[Example, ...]


@dataclass(frozen=True, kw_only=True, slots=True)
class MissingCertificate:
    """Why an application's examples cannot work yet, and what to do."""

    reason: str
    cure: str
    can_issue: bool


def application_view(cluster_name: str, added: AddedApplication) -> ApplicationView:
    application, is_enforced = added.application, added.is_enforced
    page = cluster_page(cluster_name)
    tabs = application_examples(page, application, is_enforced=is_enforced).locations
    return ApplicationView(
        name=application.name,
        prefix=application.prefix,
        access=describe_application(application),
        login=application.login.value,
        example_key=application.example_key,
        is_enforced=is_enforced,
        after_enabling="" if is_enforced else describe_enabling(cluster_name),
        password=added.password,
        certificate=added.certificate,
        examples=tuple(tab.with_notes(one) for tab in tabs for one in tab.examples),
    )


def describe_application(application: Application) -> str:
    """Say what it may do, and whether that suffices for the examples."""
    note = say(
        "That does not allow the examples to write and read the key {key}.",
        key=application.example_key,
    )
    text = join_sentences(
        application.access, NOTHING if application.can_write else note
    )
    return translate(text)


def find_application_example(
    cluster: ClusterPage, language: str, location: str, name: str, state: AuthState
) -> Example:
    """Return an example of the application with this name, or raise SpecError."""
    if not (found := existing_application(cluster.name, name.strip(), state)):
        text = say(
            "The panel knows no application named {name}: a user with a role of its "
            "own name.",
            name=name,
        )
        raise field_error("application", "no_such_application", text)
    among = application_examples(
        cluster, found, is_enforced=is_auth_enabled(cluster.name)
    )
    first = next((example.key for example in among.languages), "")
    example = find_example(cluster, language or first, location, among)
    if missing := find_missing_certificate(cluster.name, found):
        return replace(example, help=f"{missing.reason} {missing.cure} {example.help}")
    return example


def existing_application(
    cluster_name: str, user: str, state: AuthState
) -> Application | None:
    """Return the application that a user is.

    It logs in as its newest valid certificate, or else as the last one that it had.
    """
    login = Login.PASSWORD
    if trusted_generations(find_cluster(cluster_name)):
        own = _certificates_of(cluster_name, user)
        login = Login.PASSWORD if own and own[0].for_gateway else Login.CERTIFICATE
    return find_application(user, state, login)


def find_missing_certificate(
    cluster_name: str, application: Application
) -> MissingCertificate | None:
    """Return why the application cannot connect, if it lacks a valid certificate."""
    if not trusted_generations(find_cluster(cluster_name)):
        return None
    own = _certificates_of(cluster_name, application.name)
    if own and own[0].status == CertificateStatus.VALID:
        return None
    reason = say("The cluster now uses TLS, so this application needs a certificate.")
    if own:
        reason = say(
            "This application needs a new certificate: its certificates are revoked, "
            "expired or no longer trusted."
        )
    can_issue = issues_certificates(cluster_name)
    command = f"etcdpanel certificate issue {cluster_name} {application.name}"
    if application.login == Login.PASSWORD:
        command += " --for-gateway"
    advice = say("Issue one ({issue}).", issue=command)
    if not can_issue:
        advice = say("First finish enabling TLS, which only some members have.")
    return MissingCertificate(
        reason=translate(reason), cure=translate(advice), can_issue=can_issue
    )


def _certificates_of(cluster_name: str, user: str) -> list[CertificateRow]:
    """Return the user's certificates: the valid ones first, and then by age."""
    own = (row for row in certificate_list(cluster_name) if row.name == user)
    return sorted(own, key=lambda row: row.status != CertificateStatus.VALID)


def issues_certificates(cluster_name: str) -> bool:
    """Return whether all members have TLS, so that applications get certificates."""
    cluster = find_cluster(cluster_name)
    return issuing_generation(cluster.to_spec(cluster.members.all())) is not None


def expect_not_enforced(cluster_name: str) -> tuple[Problem, ...]:
    """Return the warning for a new application, if it is known without asking etcd."""
    if is_auth_enabled(cluster_name):
        return ()
    sign = find_sign_of_clients(cluster_clients(cluster_name), has_keys=False)
    return (not_enforced_warning(cluster_name, sign),) if sign else ()


def describe_enabling(cluster_name: str) -> str:
    """Say what enabling authentication means for an application's examples."""
    text = say("The examples keep working when you enable it.")
    if not issues_certificates(cluster_name):
        text = say(
            "Python, Java and Node.js cannot log in yet: once you enable it, switch to "
            "their new examples, which use the password. The others keep working."
        )
    return translate(text)
