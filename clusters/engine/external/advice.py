"""Advice for the authentication errors of steps on an external cluster.

Its credentials belong to its connection, so `set-credentials` does not apply.
"""

from clusters.core.errors import PanelError
from clusters.core.health.write_blockers import WRITES_BLOCKED
from clusters.core.text import Text, say
from clusters.etcd.auth_errors import CREDENTIALS_REJECTED, CREDENTIALS_REQUIRED

CHANGE_CREDENTIALS = say("Change the credentials of the connection.")
USE_ROOT = say("Change the connection to a user with the root role, then try again.")

_BY_CODE = {
    CREDENTIALS_REJECTED: CHANGE_CREDENTIALS,
    CREDENTIALS_REQUIRED: USE_ROOT,
    "login_too_weak": USE_ROOT,
    # Raised only for an alarm that the panel may not disarm.
    WRITES_BLOCKED: USE_ROOT,
}


def external_advice(error: PanelError) -> Text:
    return _BY_CODE.get(error.code, error.advice)
