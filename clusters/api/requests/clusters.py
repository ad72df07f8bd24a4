"""Request serializers for clusters."""

from typing import Any

from django.utils.translation import gettext_lazy as _
from rest_framework import serializers
from rest_framework.exceptions import ErrorDetail, ValidationError

from clusters.api.fields import (
    OptionInputField,
    OptionsField,
    StrictBooleanField,
    StrictCharField,
    StrictIntegerField,
    StrictSerializer,
    StringListField,
    UnitDurationField,
    body_fields,
)
from clusters.api.requests.base import (
    MAX_INTEGER,
    PageQuery,
    choice_parameter,
    flag_parameter,
    optional_flag,
    optional_list,
    optional_text,
    text_parameter,
)
from clusters.api.requests.discovery import DiscoveryBody
from clusters.api.requests.members import ContainerBody
from clusters.core.etcd.default_options import DEFAULT_RETENTION
from clusters.core.health.status import ClusterState
from clusters.core.hosts.container_settings import SETTINGS
from clusters.core.provisioning.defaults import DEFAULT_FLAGS, with_create_defaults
from clusters.core.provisioning.fields import CLUSTER_FIELDS
from clusters.core.provisioning.final_snapshot import FINAL_SNAPSHOT_DAYS
from clusters.core.quantities import DAY, MINUTE
from clusters.core.request import ClusterRequest
from clusters.core.tls.extra_names import MAX_NAME_LENGTH


class CreateBody(StrictSerializer):
    """The configuration of a new cluster. The panel chooses what you leave out."""

    options = OptionsField(
        child=OptionInputField(),
        default=dict,
        help_text="Other etcd flags by name, such as heartbeat_interval. By default, "
        f"auto_compaction_retention is {DEFAULT_RETENTION}; 0 turns it off.",
    )
    discovery = DiscoveryBody(
        required=False, help_text="Settings of the bootstrap mode."
    )

    def get_fields(self) -> dict[str, Any]:
        named = {"name": CLUSTER_FIELDS["name"]}
        return {
            **body_fields(CLUSTER_FIELDS),
            **body_fields(named, required=True),
            **super().get_fields(),
        }

    def as_request(self) -> ClusterRequest:
        return ClusterRequest.from_json(with_create_defaults(self.validated_data))


def create_body(request: ClusterRequest) -> dict[str, Any]:
    """Return a request as a `CreateBody`, without the fields that only stores use."""
    body = dict.fromkeys(DEFAULT_FLAGS, False) | request.as_json()
    return {k: v for k, v in body.items() if k not in {"serves", "volume"}}


# These take effect at once, without an operation.
_IMMEDIATE_FIELDS = {"hands_off", "replace_after", "free_space_days", "server_names"}
MEMBER_SETTING_FIELDS = {"options", "bind_address", *SETTINGS}


class ChangeBody(ContainerBody):
    """Changes to etcd options and container settings, or to automatic maintenance."""

    options = OptionsField(
        child=OptionInputField(allow_null=True),
        required=False,
        help_text="etcd options to change, by name; null resets one to etcd's default. "
        "Members restart one at a time. Cannot be combined with automatic maintenance "
        "settings.",
    )
    bind_address = StrictCharField(
        required=False,
        help_text="The new bind address. Members restart one at a time. Cannot be "
        "combined with other changes. For a dry run, use `bind-address/`.",
    )
    accept = StringListField(
        required=False,
        help_text="With options or a bind address: codes of warnings to accept.",
    )
    confirm = StrictCharField(
        required=False,
        allow_blank=True,
        help_text="With options or a bind address: the cluster's name, if you accept "
        "breaks_quorum.",
    )

    hands_off = StrictBooleanField(
        required=False, help_text="True: pause automatic repair. False: resume it."
    )
    replace_after = UnitDurationField(
        unit=MINUTE,
        required=False,
        allow_null=True,
        help_text="Minutes after which the panel replaces a lost member automatically, "
        "at most 1440, or a duration such as 2h. Null: only on request.",
    )
    free_space_days = UnitDurationField(
        unit=DAY,
        required=False,
        allow_null=True,
        help_text="Days between automatic compaction and defragmentation runs, at most "
        "365, or a duration such as 2w. Null: only on request.",
    )
    server_names = StringListField(
        max_item_length=MAX_NAME_LENGTH + 1,
        required=False,
        help_text="All extra names for the server certificates. Members get new "
        "certificates within seconds, without a restart.",
    )
    generation = StrictIntegerField(
        required=False,
        min_value=0,
        help_text="The generation you last read. The request is refused if it has "
        "changed since.",
    )

    def validate(self, attrs: dict[str, Any]) -> dict[str, Any]:
        if not attrs.keys() - {"generation", "accept", "confirm"}:
            required = self.fields["hands_off"].error_messages["required"]
            raise ValidationError(
                {"hands_off": [ErrorDetail(str(required), "required")]}
            )
        extra = sorted(attrs.keys() & {"accept", "confirm"})
        if extra and not attrs.keys() & MEMBER_SETTING_FIELDS:
            without_options = ErrorDetail(
                str(_("Only together with options.")), "without_options"
            )
            raise ValidationError({name: [without_options] for name in extra})
        member_fields = sorted(attrs.keys() & MEMBER_SETTING_FIELDS)
        others = attrs.keys() & (MEMBER_SETTING_FIELDS | _IMMEDIATE_FIELDS)
        if "bind_address" in attrs and len(others) > 1:
            message = _("Change the bind address in a request of its own.")
            raise ValidationError(
                {"bind_address": [ErrorDetail(str(message), "not_alone")]}
            )
        if member_fields and attrs.keys() & _IMMEDIATE_FIELDS:
            not_alone = ErrorDetail(
                str(_("Change the options in a request of their own.")), "not_alone"
            )
            raise ValidationError({name: [not_alone] for name in member_fields})
        return attrs


class ProtectionBody(StrictSerializer):
    """The new protection."""

    protected = StrictBooleanField(
        help_text="True: refuse every request to delete or disconnect the cluster."
    )


class AcceptIdBody(StrictSerializer):
    """The cluster ID to accept."""

    cluster_id = optional_text(
        "The `found_id` you last read. The request is refused if it has changed since.",
        max_length=16,
    )


class AcceptSizeBody(StrictSerializer):
    """The size to accept."""

    size = StrictIntegerField(
        required=False,
        min_value=1,
        max_value=MAX_INTEGER,
        help_text="The number of voters you last read. The request is refused if it "
        "has changed since.",
    )


class CreateQuery(StrictSerializer):
    """Parameters for creating a cluster."""

    dry_run = flag_parameter("Return the plan and create nothing.")


class DeleteQuery(StrictSerializer):
    """Confirmation and options for deleting a cluster."""

    confirm = text_parameter(
        "The cluster's name again, as confirmation. Required.", max_length=100
    )
    generation = serializers.IntegerField(
        required=False,
        min_value=0,
        max_value=MAX_INTEGER,
        help_text="The generation you last read. The request is refused if it has "
        "changed since.",
    )
    snapshot = serializers.BooleanField(
        required=False,
        help_text="By default, a final snapshot is taken, which expires after "
        f"{FINAL_SNAPSHOT_DAYS} days unless it is pinned. `true` keeps it, and `false` "
        "takes none. If it fails, no data is deleted. An external cluster gets one "
        "only with `true`.",
    )
    skip_unreachable = flag_parameter(
        "Do not wait for unreachable hosts. Their members and data are left there."
    )
    accept = text_parameter(
        "Codes of warnings to accept, joined by commas. `containers_attached` detaches "
        "other containers from the cluster's network.",
        max_length=500,
    )

    def validate_accept(self, codes: str) -> list[str]:
        return codes.replace(",", " ").split()


class DisconnectBody(StrictSerializer):
    """Confirmation and options for disconnecting a cluster."""

    confirm = optional_text("The cluster's name again. Required.", max_length=100)
    generation = StrictIntegerField(
        required=False,
        min_value=0,
        max_value=MAX_INTEGER,
        help_text="The generation you last read. The request is refused if it has "
        "changed since.",
    )
    snapshot = optional_flag("Take a final snapshot first.")
    accept = optional_list("Codes of accepted warnings.")


class ClusterListQuery(PageQuery):
    """Filters and pagination for the cluster list."""

    search = text_parameter("Part of the name.", max_length=40)
    state = choice_parameter("Only clusters in this state.", ClusterState)
    after = text_parameter("The last name on the previous page.", max_length=40)
