"""Add an application with its credentials, and find its examples later."""

import secrets

from django.views.decorators.debug import sensitive_variables

from clusters.actions.authentication import (
    change_auth,
    read_latest_auth,
    refuse_discovery_store,
)
from clusters.actions.lookup import find_cluster
from clusters.actions.policy import Policy, action
from clusters.actions.refresh import refresh_observation
from clusters.actions.submission import Actor
from clusters.actions.tls.client_certificates import require_issuer, sign_certificate
from clusters.core.auth.applications import (
    ApplicationRequest,
    Login,
    find_application,
    resolve_application,
    validate_application,
)
from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.core.errors import SpecError
from clusters.models.guards.external_rules import require_managed
from clusters.queries.applications import (
    AddedApplication,
    find_application_example,
    issues_certificates,
)
from clusters.queries.authentication import is_auth_enabled
from clusters.queries.clusters.connection_examples import Example, find_example
from clusters.queries.clusters.detail import ClusterPage
from clusters.queries.tls.client_certificates import trusted_generations

# As hexadecimal digits, which no shell, URL or configuration file needs quoted.
_PASSWORD_BYTES = 16


@sensitive_variables()
@action(
    "etcd_auth.add_application",
    Policy.CHANGE_MANAGED_CLUSTER,
    cluster="name",
    target="request.name",
)
def add_application(
    actor: Actor, name: str, request: ApplicationRequest
) -> AddedApplication:
    """Return the only copy of the application's secrets.

    If authentication is off, it is turned on where that can lock out no client.
    Elsewhere, the warning `prefix_not_enforced` must be accepted.

    Repeating an interrupted request completes it. Once the user exists, that needs the
    warning `application_exists` accepted, and changes no permission.
    """
    cluster, has_tls = find_cluster(name), issues_certificates(name)
    if problems := tuple(validate_application(request, has_tls=has_tls)):
        raise SpecError(problems)
    refuse_discovery_store(cluster)
    if trusted_generations(
        cluster
    ):  # on any member, so the examples need a certificate
        require_issuer(cluster)  # before anything changes in etcd
    application = resolve_application(request, has_tls=has_tls)
    has_password = application.login == Login.PASSWORD
    password = secrets.token_hex(_PASSWORD_BYTES) if has_password else None
    change = AuthChange(
        kind=ChangeKind.ADD_APPLICATION,
        name=application.name,
        password=password,
        no_password=not has_password,
        grant=() if request.must_exist else (application.permission,),
        has_default_prefix=request.prefix is None,
        accept=request.accept,
    )
    was_enforced = is_auth_enabled(name)
    state = change_auth(actor, name, change)
    if turned_on := state.enabled and not was_enforced:
        refresh_observation(name)  # for the status on the next page
    certificate = None
    if has_tls:
        certificate = sign_certificate(
            actor, name, application.name, for_gateway=has_password, days=request.days
        )
    return AddedApplication(
        application=find_application(application.name, state, application.login)
        or application,
        is_enforced=state.enabled,
        enabled_authentication=turned_on,
        password=password,
        certificate=certificate,
    )


def read_client_example(
    actor: Actor,
    cluster: ClusterPage,
    language: str,
    location: str,
    application: str = "",
) -> Example:
    """Return one of Connect's examples, or of the application with this name."""
    require_managed(cluster.name)
    if not application:
        return find_example(cluster, language, location)
    state = read_latest_auth(actor, cluster.name)
    return find_application_example(cluster, language, location, application, state)
