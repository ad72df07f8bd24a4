"""Response serializers for the plan that changes the bind address."""

from rest_framework.serializers import CharField

from clusters.api.responses.base import Answer, dry_run_errors
from clusters.api.responses.derived import derived_from, described
from clusters.api.responses.plans import MemberChangeAnswer
from clusters.core.members.bind_address import ListeningPort
from clusters.queries.members.bind_address import BindChange


@derived_from(ListeningPort)
class ListeningPortAnswer(Answer):
    """A member's port on one address of its host."""

    purpose = described("client or peer.")


@derived_from(BindChange)
class BindChangeAnswer(Answer):
    """The effects of a new bind address."""

    before = described("The current bind address.")
    after = described("The new bind address.")
    is_changing = described("False if no member needs to restart.")
    opened_ports = ListeningPortAnswer(many=True)
    closed_ports = ListeningPortAnswer(many=True)
    endpoints_before = described("The current client URLs, for all client locations.")
    endpoints_after = described("The same afterwards.")
    reachability = described("Who can connect afterwards.")


class BindAddressAnswer(MemberChangeAnswer):
    """The plan for changing the bind address."""

    kind = CharField(help_text="Always bind.")
    bind_change = BindChangeAnswer(
        allow_null=True, help_text="Null if there is no plan."
    )


class JudgedBindAddressAnswer(BindAddressAnswer):
    """The plan and its validation errors. Nothing was changed."""

    errors = dry_run_errors()
