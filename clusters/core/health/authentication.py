"""Informational health issues for clusters with authentication enabled."""

from collections.abc import Iterator, Mapping

from clusters.core.health.issue import HealthIssue, IssueCode
from clusters.core.observed import MemberReport
from clusters.core.text import Text, say


def find_auth_issues(
    reports: Mapping[str, MemberReport], *, has_login: bool, is_undecryptable: bool
) -> Iterator[HealthIssue]:
    """Yield one issue if authentication is enabled.

    `is_undecryptable` means the stored credentials can no longer be read. A login that
    timed out does not count as refused.
    """
    protected = [
        report for report in reports.values() if report.serves and report.wants_login
    ]
    is_refused = any(report.is_login_refused for report in protected)
    if protected and has_login and not is_refused:
        what = say("Authentication is enabled, and the panel has etcd credentials.")
        yield HealthIssue(code=IssueCode.LOGGED_IN, what=what, is_threat=False)
    elif any(report.is_authenticated for report in protected) and not is_refused:
        what = say("Authentication is enabled. The panel uses its own certificate.")
        yield HealthIssue(code=IssueCode.LOGGED_IN, what=what, is_threat=False)
    elif protected:
        what, do = _no_access_messages(
            is_refused=is_refused, is_undecryptable=is_undecryptable
        )
        yield HealthIssue(code=IssueCode.AUTH_ON, what=what, do=do, is_threat=False)


def _no_access_messages(
    *, is_refused: bool, is_undecryptable: bool
) -> tuple[Text, Text]:
    if is_refused:
        return say(
            "Authentication is enabled, and etcd rejects the panel's credentials. The "
            "panel cannot take snapshots until they are corrected."
        ), say(
            "Set the current etcd credentials. After a restore, users and passwords "
            "are those of the snapshot."
        )
    if is_undecryptable:
        return say(
            "Authentication is enabled, and the panel's etcd credentials cannot be "
            "decrypted: the panel's secret key has changed."
        ), say(
            "Set the etcd credentials again, or add the previous key to "
            "ETCDPANEL_SECRET_KEY_FALLBACKS."
        )
    return say(
        "Authentication is enabled. The panel has no etcd credentials, so it shows "
        "only the status that members report without authentication."
    ), say("Set etcd credentials so that the panel can take snapshots.")
