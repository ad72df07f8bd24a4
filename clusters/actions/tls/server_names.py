"""Validate new extra names for the server certificates of a running cluster."""

from collections.abc import Iterable

from clusters.actions.lookup import require_tls_keys
from clusters.actions.submission import get_active_operation, require_idle
from clusters.core.errors import Problem, SpecError
from clusters.core.text import say
from clusters.core.tls.extra_names import (
    FIELD,
    normalize_server_names,
    server_name_problems,
)
from clusters.models import Cluster
from clusters.models.operation import READ_ONLY_KINDS


def validate_server_names(cluster: Cluster, written: Iterable[str]) -> list[str]:
    """Return the names to store; raise PanelError if the members cannot get them."""
    from clusters.pki.name_constraints import name_constraint_problems

    names = normalize_server_names(written)
    if problems := tuple(server_name_problems(names)):
        raise SpecError(problems)
    if list(names) == cluster.server_names:
        return list(names)
    # An operation issues certificates with the names that it was planned with.
    running = get_active_operation(cluster.name)
    if running is not None and running.kind not in READ_ONLY_KINDS:
        require_idle(cluster.name)
    if not cluster.to_spec().has_certificates:
        text = say("{name} has no TLS. Enable it first.", name=cluster.name)
        raise SpecError([Problem(field=FIELD, code="tls_not_enabled", text=text)])
    require_tls_keys(cluster)
    for authority in cluster.authorities.filter(is_supplied=True):
        chain = authority.client_certificate
        if problems := tuple(name_constraint_problems(chain, names, FIELD)):
            raise SpecError(problems)
    return list(names)
