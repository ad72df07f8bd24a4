"""Response serializers for dry runs and preflight checks."""

from rest_framework.serializers import BooleanField, CharField, IntegerField, ListField

from clusters.api.responses.base import Answer, client_notes_field, dry_run_errors
from clusters.api.responses.clusters import MarkAnswer
from clusters.api.responses.derived import derived_from, described
from clusters.core.members.fault_tolerance import QuorumState
from clusters.core.plan.endpoints import EndpointChange
from clusters.queries.provisioning.checks import CheckLine, CheckView
from clusters.queries.provisioning.previews import (
    PlannedLoss,
    PlannedMember,
    PlannedStep,
    PlanPreview,
)


@derived_from(PlannedMember)
class PlannedMemberAnswer(Answer):
    """A planned member."""

    id = described(
        "Hexadecimal, computed in advance. Empty if it depends on a token that does "
        "not exist yet."
    )
    role = described("voter or proxy.")
    address = described("Fixed address, as in the DNS zone; otherwise empty.")
    published_address = described(
        "The address of its machine if the member advertises it; else empty."
    )
    zone = described("The zone of its host, if any.")


@derived_from(PlannedLoss)
class PlannedLossAnswer(Answer):
    """The effect of losing one host or zone of the planned cluster."""

    kind = described("host or zone.")
    members = described("The voters on or in it.")
    remaining = described("Voters that would still serve.")


@derived_from(PlannedStep)
class PlannedStepAnswer(Answer):
    """One line of the plan."""


@derived_from(PlanPreview, exclude=["spec", "is_on_own_machine"])
class PlanAnswer(Answer):
    """What a create would do. Nothing was created."""

    cluster_id = described(
        "Hexadecimal, computed in advance. Empty if it depends on a token that does "
        "not exist yet."
    )
    members = PlannedMemberAnswer(many=True)
    steps = PlannedStepAnswer(many=True)
    text = described("The steps, one per line.")
    warnings = MarkAnswer(many=True, source="marks")
    fingerprint = described("Changes whenever the plan does.")
    ports_may_move = described(
        "The panel chose the ports, and chooses others if these are in use."
    )
    meeting_place = described(
        "The store, service or domain where members find each other."
    )
    discovery_url = described("Empty if its token does not exist yet.")
    zone_lines = described("Records that the DNS zone must contain (dns_srv).")
    reachability = described("Where clients can reach the cluster.")
    host_losses = PlannedLossAnswer(many=True)
    tls = described("The cluster gets mutual TLS.")
    tls_note = described("What that, or its absence, means for clients.")
    server_names = described("Extra names in the server certificates.")


@derived_from(QuorumState)
class ReserveAnswer(Answer):
    """Fault tolerance at one point in time."""

    needed = described("Voters needed for a quorum.")
    survives = described("How many more voters may fail.")
    on_one_host = described("The most voters on one host: they fail together.")


class LedgerAnswer(Answer):
    """Fault tolerance before, during and after a change."""

    now = ReserveAnswer()
    during = ReserveAnswer()
    after = ReserveAnswer()


@derived_from(EndpointChange)
class EndpointChangeAnswer(Answer):
    """The effect on clients."""

    lost = described("Client URLs that stop working, wherever the client runs.")
    gained = described("New client URLs. `client_notes` says where each one works.")
    after = described("The client URLs that the members then publish on their hosts.")


class ReplacementAnswer(Answer):
    """The plan for replacing a member. Nothing was changed."""

    cluster = CharField()
    member = CharField()
    host = CharField(help_text="The host of the new member.")
    old_host = CharField()
    endpoint = CharField(
        help_text="Of the new member. Its port changes if it turns out to be in use."
    )
    old_endpoint = CharField()
    risk = CharField(
        help_text="A warning if the loss of one host or zone will stop writes, and did "
        "not before; otherwise empty."
    )
    generation = IntegerField()
    is_lost = BooleanField()
    continues = BooleanField(help_text="The request continues an earlier attempt.")
    ledger = LedgerAnswer()
    steps = PlannedStepAnswer(many=True)
    text = CharField(help_text="The steps, one per line.")
    client_notes = client_notes_field()
    endpoints = EndpointChangeAnswer()


class JudgedReplacementAnswer(ReplacementAnswer):
    """The plan and its validation errors."""

    errors = dry_run_errors()


class StretchAnswer(Answer):
    """One version on an upgrade or downgrade path."""

    version = CharField()
    reason = CharField(help_text="Why this version is on the path.")
    back = CharField(help_text="How to roll back from this version.")


class MemberChangeAnswer(Answer):
    """The plan for a change to the members. Nothing was changed."""

    cluster = CharField()
    kind = CharField(
        help_text="add, remove, resize, move, align, lead, stop, start, restart, "
        "configure, upgrade, downgrade, compact, defragment, clear_alarms, "
        "free_space or fix_space."
    )
    member = CharField(help_text="The affected member; otherwise empty.")
    generation = IntegerField()
    size = IntegerField(help_text="Voters afterwards.")
    joining = ListField(child=CharField(), help_text="New members.")
    leaving = ListField(child=CharField(), help_text="Members that are removed.")
    hosts = ListField(child=CharField(), help_text="Hosts of the new members.")
    ledger = LedgerAnswer()
    seconds = IntegerField(help_text="Estimated duration, excluding image pulls.")
    steps = PlannedStepAnswer(many=True)
    text = CharField(help_text="The steps, one per line.")
    version = CharField(help_text="Target version.")
    way = StretchAnswer(
        many=True, help_text="Versions on the upgrade or downgrade path."
    )
    client_notes = client_notes_field()
    endpoints = EndpointChangeAnswer()


class JudgedMemberChangeAnswer(MemberChangeAnswer):
    """The plan and its validation errors."""

    errors = dry_run_errors()


class CheckedPlanAnswer(PlanAnswer):
    """The plan, and the URL of the host check."""

    check = CharField(help_text="URL of the host check; its state becomes `done`.")


@derived_from(CheckLine)
class CheckLineAnswer(Answer):
    """One finding of a check."""

    level = described("pass, note, warn or block.")
    advice = described("Recommended action.")


@derived_from(CheckView)
class CheckAnswer(Answer):
    """The result of checking the hosts before a create. It expires."""

    state = described("queued, running or done.")
    lines = CheckLineAnswer(many=True)
    blocked = described("A finding blocks the create.")
