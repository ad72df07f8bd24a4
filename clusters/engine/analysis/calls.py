"""Call members and hosts within a deadline, and report a failure as a gap."""

import threading
from collections.abc import Callable, Sequence
from concurrent.futures import Future, wait
from typing import TYPE_CHECKING

from clusters.core.analysis.results import Gap
from clusters.core.errors import PanelError, Unavailable
from clusters.core.keyspace.errors import RESPONSE_TOO_LARGE
from clusters.core.text import say
from clusters.engine.external.advice import CHANGE_CREDENTIALS
from clusters.engine.health.threads import network_call
from clusters.etcd.auth_errors import CREDENTIALS_REJECTED, CREDENTIALS_REQUIRED

if TYPE_CHECKING:
    from clusters.models import Cluster


def call_all[T](
    calls: Sequence[Callable[[], T]], seconds: float
) -> list[Callable[[], T]]:
    """Run calls that need no database at once; return a getter for each result.

    It raises the call's error, or Unavailable for a call that has not ended. Such a
    call is left to its own timeouts, which add up over the members that it tries.
    """
    futures: list[Future[T]] = [Future() for _ in calls]

    def run(call: Callable[[], T], future: Future[T]) -> None:
        try:
            future.set_result(call())
        except Exception as error:  # noqa: BLE001 (raised in the calling thread)
            future.set_exception(error)

    def time_out() -> T:
        raise Unavailable(
            say("There was no answer within {seconds} seconds.", seconds=seconds),
            code="no_answer_in_time",
            advice=say("Check the cluster's health, then try again."),
        )

    for pair in zip(calls, futures, strict=True):
        threading.Thread(target=run, args=pair, name="analysis", daemon=True).start()
    with network_call():
        wait(futures, seconds)
    return [future.result if future.done() else time_out for future in futures]


def to_gap(part: str, cluster: Cluster, error: PanelError) -> Gap:
    """Replace the advice that is meant for snapshots, or for reading keys."""
    advice = error.advice
    if error.code in {CREDENTIALS_REJECTED, CREDENTIALS_REQUIRED}:
        set_credentials = say(
            "Set the etcd credentials on the cluster's page or with etcdpanel auth "
            "set-credentials CLUSTER."
        )
        advice = set_credentials if cluster.is_managed else CHANGE_CREDENTIALS
    elif error.code == RESPONSE_TOO_LARGE and part == "writes":
        advice = say("One request may have changed very many keys. Try again.")
    return Gap(part=part, code=error.code, message=error.text, advice=advice)
