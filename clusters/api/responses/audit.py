"""Response serializers for the audit log."""

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.audit.entries import AuditRow


@derived_from(AuditRow)
class AuditEntryAnswer(Answer):
    """One recorded request."""

    user = described("`os:NAME` for a local command; empty if nobody was logged in.")
    token = described("The name of the API token, or empty.")
    address = described("Only admins see the addresses of other users.")
    interface = described("`web`, `admin`, `rest` or `command`.")
    action = described("Such as `snapshot.download`.")
    cluster = described("The cluster's name, or empty.")
    target = described("The member, snapshot, key, user or other object.")
    operation_state = described(
        "The current state of `operation`, whose request `outcome` is about. Empty if "
        "there is none."
    )
    outcome = described("`succeeded`, `denied`, `rejected`, `failed` or `started`.")
    code = described("The error code, or empty.")
    operation = described("The operation that it started or controlled.")
    old = described("The changed settings, as they were.")
    new = described("The new settings, or the details of the request.")
