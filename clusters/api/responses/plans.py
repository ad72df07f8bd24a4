"""Response serializers for dry runs and preflight checks."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    DictField,
    IntegerField,
    JSONField,
    ListField,
)

from clusters.api.responses.base import Answer, FoundAnswer
from clusters.api.responses.clusters import MarkAnswer


class PlannedMemberAnswer(Answer):
    """A planned member."""

    name = CharField()
    id = CharField(
        help_text="Hexadecimal, computed in advance. Empty if it depends on a token "
        "that does not exist yet."
    )
    host = CharField()
    endpoint = CharField()
    peer_url = CharField()
    client_url = CharField()
    client_port = IntegerField()
    peer_port = IntegerField()
    role = CharField(help_text="voter or proxy.")
    address = CharField(help_text="Fixed address, as in the DNS zone; otherwise empty.")
    published_address = CharField(
        help_text="The address of its machine if the member advertises it; else empty."
    )
    zone = CharField(help_text="The zone of its host, if any.")


class PlannedLossAnswer(Answer):
    """The effect of losing one host or zone of the planned cluster."""

    kind = CharField(help_text="host or zone.")
    name = CharField()
    members = ListField(child=CharField(), help_text="The voters on or in it.")
    remaining = IntegerField(help_text="Voters that would still serve.")
    keeps_quorum = BooleanField()
    text = CharField()


class PlannedStepAnswer(Answer):
    """One line of the plan."""

    kind = CharField()
    target = CharField()
    host = CharField()
    cause = CharField()


class PlanAnswer(Answer):
    """What a create would do. Nothing was created."""

    name = CharField()
    version = CharField()
    image = CharField()
    network = CharField()
    token = CharField()
    cluster_id = CharField(
        help_text="Hexadecimal, computed in advance. Empty if it depends on a token "
        "that does not exist yet."
    )
    quorum = IntegerField()
    failures_survived = IntegerField()
    members = PlannedMemberAnswer(many=True)
    steps = PlannedStepAnswer(many=True)
    text = CharField(help_text="The steps, one per line.")
    warnings = MarkAnswer(many=True, source="marks")
    fingerprint = CharField(help_text="Changes whenever the plan does.")
    ports_may_move = BooleanField(
        help_text="The panel chose the ports, and chooses others if these are in use."
    )
    bootstrap = CharField()
    meeting_place = CharField(
        help_text="The store, service or domain where members find each other."
    )
    discovery_url = CharField(help_text="Empty if its token does not exist yet.")
    zone_lines = ListField(
        child=CharField(), help_text="Records that the DNS zone must contain (dns_srv)."
    )
    reachability = CharField(
        help_text="Who can connect to a cluster on other machines; otherwise empty."
    )
    host_losses = PlannedLossAnswer(many=True)
    tls = BooleanField(help_text="The cluster gets mutual TLS.")
    tls_note = CharField(help_text="What that, or its absence, means for clients.")
    server_names = ListField(
        child=CharField(), help_text="Extra names in the server certificates."
    )


class ReserveAnswer(Answer):
    """Fault tolerance at one point in time."""

    voters = IntegerField()
    needed = IntegerField(help_text="Voters needed for a quorum.")
    survives = IntegerField(help_text="How many more voters may fail.")
    has_quorum = BooleanField()
    on_one_host = IntegerField(
        help_text="The most voters on one host: they fail together."
    )


class LedgerAnswer(Answer):
    """Fault tolerance before, during and after a change."""

    now = ReserveAnswer()
    during = ReserveAnswer()
    after = ReserveAnswer()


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


class JudgedReplacementAnswer(ReplacementAnswer):
    """The plan and its validation errors."""

    errors = DictField(  # type: ignore[assignment]
        child=FoundAnswer(many=True),
        help_text="The errors that the real request would return.",
    )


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
        "configure, upgrade, downgrade, compact, defragment, clear_alarms or "
        "free_space."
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


class JudgedMemberChangeAnswer(MemberChangeAnswer):
    """The plan and its validation errors."""

    errors = DictField(  # type: ignore[assignment]
        child=FoundAnswer(many=True),
        help_text="The errors that the real request would return.",
    )


class CheckedPlanAnswer(PlanAnswer):
    """The plan, and the URL of the host check."""

    check = CharField(help_text="URL of the host check; its state becomes `done`.")


class CheckLineAnswer(Answer):
    """One finding of a check."""

    code = CharField()
    level = CharField(help_text="pass, note, warn or block.")
    host = CharField()
    text = CharField()
    advice = CharField(help_text="Recommended action.")
    data = DictField(child=JSONField())  # type: ignore[assignment]


class CheckAnswer(Answer):
    """The result of checking the hosts before a create. It expires."""

    id = CharField()
    state = CharField(help_text="queued, running or done.")
    lines = CheckLineAnswer(many=True)
    blocked = BooleanField(help_text="A finding blocks the create.")
    created_at = DateTimeField()
    expires_at = DateTimeField()
