"""Response serializers for the plans that enable TLS or rotate the CAs."""

from rest_framework.serializers import CharField

from clusters.api.responses.base import dry_run_errors
from clusters.api.responses.plans import MemberChangeAnswer


class TlsChangeAnswer(MemberChangeAnswer):
    """The plan for one stage."""

    kind = CharField(
        help_text="enable_tls, finish_tls, undo_tls, rotate_ca, finish_rotation, "
        "undo_rotation or replace_ca."
    )


class JudgedTlsChangeAnswer(TlsChangeAnswer):
    """The plan and its validation errors. Nothing was changed."""

    errors = dry_run_errors()
