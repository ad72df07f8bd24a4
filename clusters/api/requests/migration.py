"""Request serializers for migrations."""

from rest_framework.serializers import ChoiceField

from clusters.api.fields import (
    IntegerListField,
    StrictCharField,
    StrictIntegerField,
    StrictSerializer,
)
from clusters.api.requests.base import optional_list, text_parameter
from clusters.core.keyspace.limits import MAX_KEY_TEXT, MAX_REVISION


class MigrationTargetQuery(StrictSerializer):
    """The name of a target that does not exist yet."""

    to = text_parameter("The `name` in the answer.", max_length=40)
    version = text_parameter("Its etcd version. Default: the newest.", max_length=20)
    bind_address = text_parameter(
        "Address that its ports listen on. Default: 127.0.0.1.", max_length=100
    )


class MigrationEndQuery(StrictSerializer):
    """Accepted warnings about what only the source has."""

    accept = text_parameter(
        "Codes of warnings to accept, separated by commas: `late_writes_uncopied`, "
        "`late_users_uncopied`.",
        max_length=300,
    )


class RehearsalBody(StrictSerializer):
    """The target of a migration."""

    to = StrictCharField(max_length=40, help_text="Name of the managed cluster.")


class CutOverBody(RehearsalBody):
    """The target whose data is replaced, and the confirmation."""

    confirm = StrictCharField(help_text="The target's name again, as confirmation.")
    accept = optional_list("Codes of warnings to accept, such as `target_has_keys`.")
    client_ports = IntegerListField(
        default=(), help_text="New client ports of the target, one for each member."
    )


class CutOverPreviewBody(CutOverBody):
    """A cut-over whose dry run needs no confirmation."""

    confirm = StrictCharField(required=False, allow_blank=True)


class ConflictQuery(StrictSerializer):
    """A late write."""

    key = StrictCharField(
        max_length=MAX_KEY_TEXT, help_text="Any key of a transaction."
    )


class ResolutionBody(ConflictQuery):
    """The decision about a late transaction, as it was compared."""

    decision = ChoiceField(("keep", "overwrite"), help_text="For the target's keys.")
    fingerprint = StrictCharField(help_text="That of the comparison.")


class LateCopyBody(StrictSerializer):
    """The last of the source's writes to copy."""

    revision = StrictIntegerField(
        min_value=1, max_value=MAX_REVISION, help_text="The preview's `revision`."
    )
