"""Validate a stage of enabling TLS or of a CA rotation, and build its request."""

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from django.utils import timezone

from clusters.core.errors import Problem, SpecError
from clusters.core.etcd.topology import quorum
from clusters.core.members.validation import (
    BREAKS_QUORUM,
    NO_QUORUM,
    down_member_problems,
    get_rollout_order,
    member_host_problems,
)
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import Text, say
from clusters.core.tls.stage_validation import stage_problems
from clusters.core.tls.stages import (
    FIRST_STAGES,
    Stage,
    generations_in_use,
    incoming_generation,
    plan_rounds,
)
from clusters.core.tls_state import TlsState
from clusters.models import CertificateAuthority, ClientCertificate, Cluster
from clusters.models.certificate import TlsKeysLostError, decrypt_keys
from clusters.queries.members.change_requests import ChangeContext, ChangeRequest
from clusters.queries.members.moves import credential_problems
from clusters.queries.provisioning.supplied_ca import (
    supplied_ca_warnings,
    validate_supplied_ca,
)

if TYPE_CHECKING:
    from clusters.pki.certificates import KeyPair

_MAX_LISTED = 50


def validate_stage(context: ChangeContext) -> Iterator[Problem]:
    spec, request = context.spec, context.change_request
    stage = Stage(request.kind)
    if request.finish + request.undo + request.at_once > 1:
        text = say("Choose only one of finish, undo and at_once.")
        yield Problem(field="finish", code="wrong_stage", text=text)
    elif problems := tuple(stage_problems(spec, stage)):
        yield from problems
    else:
        yield from _supplied_ca_problems(spec, request)
        is_rolling = stage != Stage.REPLACE_CA
        yield from (_rolling_problems if is_rolling else _at_once_problems)(context)
        yield from _client_warnings(context)


def build_stage_request(
    context: ChangeContext,
) -> tuple[tuple[MemberSpec, ...], Mapping[str, Any]]:
    """Return no new members, and a request with the members and their states."""
    members = get_rollout_order(context.spec, context.observed)
    if Stage(context.change_request.kind) == Stage.REPLACE_CA:
        members = _restartable_members(context)
    request = {"members": members, "tls_then": [s.as_json() for s in _rounds(context)]}
    digest = context.change_request.ca_digest
    return (), request | ({"supplied_ca": digest} if digest else {})


def supplied_ca(spec: ClusterSpec, request: ChangeRequest) -> KeyPair | None:
    """Return the request's CA, if it has one; SpecError if that is unusable."""
    return validate_supplied_ca(request.ca_certificate, request.ca_key, spec)


def unusable_ca_reason(name: str, generation: int) -> Text | None:
    """Return why a generation of CAs can sign no valid certificate, or None."""
    rows = CertificateAuthority.objects.filter(cluster__name=name)
    authority = rows.filter(generation=generation).first()
    if authority is None:
        return None
    if authority.expires_at <= timezone.now():
        return say("The CA expired on {date}.", date=f"{authority.expires_at:%Y-%m-%d}")
    try:
        decrypt_keys(authority.encrypted_keys)
    except TlsKeysLostError:
        return say("The panel can no longer decrypt the keys of the CAs.")
    return None


def _rounds(context: ChangeContext) -> tuple[TlsState, ...]:
    spec, request = context.spec, context.change_request
    stage, incoming = Stage(request.kind), incoming_generation(spec)
    if stage == Stage.REPLACE_CA:
        # If the old CA expires between the stages, clients keep their new certificates.
        has_ended = unusable_ca_reason(spec.name, min(generations_in_use(spec)))
        if (
            request.ca_digest
            or not has_ended
            or unusable_ca_reason(spec.name, incoming)
        ):
            incoming = 0
    new = incoming or max(generations_in_use(spec), default=0) + 1
    return plan_rounds(spec, stage, new)


def _supplied_ca_problems(
    spec: ClusterSpec, request: ChangeRequest
) -> Iterator[Problem]:
    if not request.ca_digest:
        return
    stage = Stage(request.kind)
    is_chosen = stage != Stage.REPLACE_CA and incoming_generation(spec)
    if stage not in FIRST_STAGES or is_chosen:
        text = say("The new CA was chosen when the first stage began. Omit it here.")
        yield Problem(field="ca_certificate", code="ca_already_chosen", text=text)
        return
    try:
        found = supplied_ca(spec, request)
    except SpecError as error:
        yield from error.problems
        return
    if found and _signs_current_ca(spec, found.certificate):
        text = say(
            "This CA issued the current one, so the old certificates would stay valid. "
            "Use a new intermediate CA."
        )
        yield Problem(field="ca_certificate", code="ca_in_use", text=text)
    for warning in supplied_ca_warnings(request.ca_certificate, request.ca_key):
        yield replace(warning, is_advisory=False)  # this cluster has clients


def _signs_current_ca(spec: ClusterSpec, chain: str) -> bool:
    from clusters.pki.inspection import describe

    rows = CertificateAuthority.objects.filter(cluster__name=spec.name)
    return rows.filter(client_certificate__contains=describe(chain).pem).exists()


def _rolling_problems(context: ChangeContext) -> Iterator[Problem]:
    spec, stage = context.spec, Stage(context.change_request.kind)
    # Once all members have the new CAs' certificates, the old CAs sign nothing.
    has_switched = spec.tls.issuer == incoming_generation(spec)
    needs_one = has_switched or stage == Stage.UNDO_ROTATION
    needed = {spec.tls.issuer} if needs_one else generations_in_use(spec)
    reasons = (unusable_ca_reason(spec.name, number) for number in needed)
    if reason := next(filter(None, reasons), None):
        text = say(
            "{reason} Members cannot change one at a time. Replace the CAs at once "
            "(--at-once).",
            reason=reason,
        )
        yield Problem(field="tls", code="ca_unusable", text=text)
        return
    yield from member_host_problems(spec.members, context.candidates)
    yield from down_member_problems(
        spec,
        context.observed,
        lambda names: say(
            "{names} must serve first: a member that misses this change cannot reach "
            "the others afterwards.",
            names=names,
        ),
    )
    yield from credential_problems(context)
    without_login = Cluster.objects.filter(name=spec.name, sealed_login="")
    if stage == Stage.UNDO_TLS and context.has_authentication and without_login:
        text = say(
            "Authentication is on, and without TLS the panel cannot log in by its "
            "certificate. Set etcd credentials, or turn authentication off, first."
        )
        yield Problem(field="members", code="login_needed", text=text)


def _restartable_members(context: ChangeContext) -> tuple[str, ...]:
    """Return the members that can start; the others get the new CAs when they do.

    A stopped cluster is started, which its expired CAs would otherwise prevent.
    """
    return tuple(
        member.name
        for member in context.spec.members
        if context.candidates[member.host].is_usable
        and (context.spec.is_stopped or not member.is_stopped)
        and not member.waits_to_join
        and member.name not in context.observed.lost
    )


def _at_once_problems(context: ChangeContext) -> Iterator[Problem]:
    voters = {
        member.name for member in context.spec.voters if member.counts_toward_size
    }
    if len(voters.intersection(_restartable_members(context))) < quorum(len(voters)):
        yield NO_QUORUM
        return
    text = say(
        "All members restart together, and no client can connect until it has a "
        "certificate of the new CA."
    )
    yield Problem(field="members", code=BREAKS_QUORUM, text=text, can_accept=True)


def _client_warnings(context: ChangeContext) -> Iterator[Problem]:
    if Stage(context.change_request.kind) == Stage.FINISH_TLS:
        text = say("Clients that still use http will be refused.")
        yield Problem(field="tls", code="closes_http", text=text, can_accept=True)
    dropped = ClientCertificate.objects.filter(
        authority__cluster__name=context.spec.name,
        revoked_at=None,
        expires_at__gt=timezone.now(),
    ).exclude(authority__generation__in=_rounds(context)[-1].trusted)
    if count := dropped.count():
        names = [f"{one.name} ({one.serial[:8]})" for one in dropped[:_MAX_LISTED]]
        text = say(
            "These client certificates will stop working ({count}): {names}.",
            count=count,
            names=", ".join((*names, "…") if count > _MAX_LISTED else names),
        )
        yield Problem(
            field="tls", code="drops_certificates", text=text, can_accept=True
        )
