"""The findings and health issues that an alert can stand for."""

from clusters.core.alerts.rules import RuleName

_SPACE = ("no_space", "quota_exceeded", "quota_near", "filling_fast")
# By an alert's rule and the detail in its key. Any other detail is itself the code.
_CODES: dict[tuple[str, str], tuple[str, ...]] = {
    (RuleName.QUOTA_NEARLY_FULL, ""): _SPACE,
    (RuleName.QUOTA_FILLING_FAST, ""): _SPACE,
    (RuleName.WRITES_REFUSED, "no_space"): _SPACE,
    (RuleName.BACKUP_OVERDUE, ""): ("backup_failed", "backup_overdue"),
    (RuleName.DESTINATION_FAILING, ""): ("destination_failing", "copy_overdue"),
    (RuleName.CERTIFICATE_EXPIRING, "ca"): ("ca_expired", "ca_expiring"),
    (RuleName.CERTIFICATE_EXPIRING, "clients"): ("client_certificate_expiring",),
    (RuleName.HOST_DOWN, ""): ("host_unusable",),
    (RuleName.OPERATION_PAUSED, ""): ("operation_paused",),
}


def get_finding_codes(rule: str, key: str) -> tuple[str, ...]:
    detail = key.partition("/")[2]
    if rule == RuleName.MEMBER_DOWN:  # its detail is the member's name
        return ()
    return _CODES.get((rule, detail), (detail,) if detail else ())
