"""The examples that work with one application's credentials, or one certificate."""

from collections.abc import Iterator
from dataclasses import replace

from clusters.core.auth.applications import (
    Application,
    Login,
    choose_example_key,
    find_application,
)
from clusters.core.auth.state import AuthState
from clusters.core.text import say
from clusters.core.tls.snippets.services import patroni_namespace
from clusters.queries.authentication import last_known_auth
from clusters.queries.clusters.client_commands import client_commands
from clusters.queries.clusters.connection_examples import (
    ConnectionExamples,
    Example,
    LocationExamples,
    connection_examples,
)
from clusters.queries.clusters.detail import ClusterPage
from clusters.queries.texts import translate
from clusters.queries.tls.client_certificates import CertificateRow

# Their libraries fail if they log in while authentication is off; the others carry on.
_LOG_IN_ONLY_IF_ENABLED = ("python", "java", "node")
_WARN_OF_LOGIN = ("etcdctl", "go")
_LOGIN_IGNORED = say(
    "For now, it logs the harmless warning “authentication is not enabled”."
)


def application_examples(
    cluster: ClusterPage, application: Application, *, is_enforced: bool
) -> ConnectionExamples:
    """Return examples that work now and, where they can, once authentication is on."""
    key, user = application.example_key, application.name
    found = connection_examples(cluster, key=key, user=user, wants_login=True)
    if client_commands(cluster).has_tls:
        found = found.for_certificate(for_gateway=application.login == Login.PASSWORD)
    elif not is_enforced:
        anonymous = connection_examples(cluster, key=key, wants_login=False)
        tabs = map(
            _without_failing_logins, found.locations, anonymous.locations, strict=True
        )
        found = replace(found, locations=tuple(tabs))
    tabs_within = (
        replace(tab, shortcuts=(), examples=tuple(_within_prefix(tab, application)))
        for tab in found.locations
    )
    return replace(found, locations=tuple(tabs_within))


def certificate_examples(
    cluster: ClusterPage, certificate: CertificateRow
) -> ConnectionExamples:
    """Return the examples, with a key that the user of the certificate's name has."""
    state, _seen_at = last_known_auth(cluster.name) or (AuthState(), None)
    login = Login.PASSWORD if certificate.for_gateway else Login.CERTIFICATE
    application = find_application(certificate.name, state, login)
    if application and application.permissions is None:
        return application_examples(cluster, application, is_enforced=state.enabled)
    found = connection_examples(
        cluster, key=choose_example_key(certificate.name, state)
    )
    return found.for_certificate(for_gateway=certificate.for_gateway)


def _without_failing_logins(
    tab: LocationExamples, anonymous: LocationExamples
) -> LocationExamples:
    others = {e.key: e for e in anonymous.examples if e.key in _LOG_IN_ONLY_IF_ENABLED}
    others |= {
        e.key: replace(e, help=f"{e.help} {translate(_LOGIN_IGNORED)}")
        for e in tab.examples
        if e.key in _WARN_OF_LOGIN
    }
    return replace(tab, examples=tuple(others.get(e.key, e) for e in tab.examples))


def _within_prefix(
    tab: LocationExamples, application: Application
) -> Iterator[Example]:
    """Yield the examples that a prefix suffices for; kube-apiserver also compacts."""
    yield from tab.languages
    namespace = patroni_namespace(application.key_prefix)
    for example in tab.services:
        if example.key == "patroni" and namespace and application.can_write:
            yield replace(example, text=f"{namespace}\n{example.text}")
