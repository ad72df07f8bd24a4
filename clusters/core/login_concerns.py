"""What the panel can do where a cluster wants a login: it is no fault of either."""

from collections.abc import Iterator, Mapping

from clusters.core.concern import Code, Concern
from clusters.core.observed import MemberReport
from clusters.core.text import Text, say


def login_concerns(
    reports: Mapping[str, MemberReport], *, has_login: bool, is_lost: bool
) -> Iterator[Concern]:
    """One, if authentication is on. `is_lost`: the panel has a login that it cannot
    read any more. One that was not answered in time is not refused."""
    asked = [said for said in reports.values() if said.serves and said.wants_login]
    is_refused = any(said.is_login_refused for said in asked)
    if asked and has_login and not is_refused:
        what = say("Authentication is enabled, and the panel has etcd credentials.")
        yield Concern(code=Code.LOGGED_IN, what=what, is_threat=False)
    elif asked:
        what, do = _shut_out(is_refused=is_refused, is_lost=is_lost)
        yield Concern(code=Code.AUTH_ON, what=what, do=do, is_threat=False)


def _shut_out(*, is_refused: bool, is_lost: bool) -> tuple[Text, Text]:
    if is_refused:
        return say(
            "Authentication is enabled, and etcd rejects the panel's credentials. The "
            "panel cannot take snapshots until they are corrected."
        ), say(
            "Set the current etcd credentials. After a restore, users and passwords "
            "are those of the snapshot."
        )
    if is_lost:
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
