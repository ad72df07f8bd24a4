"""The live read of one member's log."""

import threading
from collections.abc import Callable, Mapping
from dataclasses import asdict, replace
from functools import partial
from typing import Any

from clusters.core.errors import NotFoundError, Unavailable
from clusters.core.logs.request import MAX_SCANNED_LINES, LogFilter
from clusters.core.observed import HostFacts
from clusters.core.text import say
from clusters.drivers.logs import LogRequest
from clusters.engine import wiring
from clusters.engine.hosts.inspection import UNREACHABLE_CODES
from clusters.engine.logs.history import LogHistory
from clusters.models import Host, Member

# Read beyond the tail, because a stack trace is one entry of many lines.
_EXTRA_LINES = 200
# Parsing competes with health checks for the GIL, so one thread parses at a time.
_parsing = threading.Lock()


def prepare_log_read(params: Mapping[str, Any]) -> Callable[[], dict[str, Any]]:
    """Return the call that reads from `cursor`, or the last `tail` entries if None.

    With `fall_back_to_kept`, an unreachable host gives kept entries and a `failure`.
    """
    members = Member.objects.select_related("cluster", "host__observation")
    member = members.filter(cluster=params["cluster"], name=params["member"]).first()
    if member is None:
        text = say("{member} was removed.", member=params["member"])
        raise NotFoundError(text, code="no_such_member")
    wanted = LogFilter(**params["filter"])
    tail = params["tail"] if params["cursor"] is None else None
    is_search = tail is None or (tail > 0 and replace(wanted, since=0) != LogFilter())
    history = LogHistory(member, params["cursor"], params["tail"])
    if error := _find_outage(member.host):
        if not params.get("fall_back_to_kept") or not member.logs.exists():
            raise error
        return partial(_read_kept, history, wanted, error)
    driver = wiring.driver_for(member.host)
    request = LogRequest(
        name=member.cluster.to_spec([member]).instance(member.to_spec()),
        installation=member.cluster.owner_label,
        cursor=history.position.cursor if history.position else None,
        limit=MAX_SCANNED_LINES if is_search else params["tail"] + _EXTRA_LINES,
    )

    def read() -> dict[str, Any]:
        chunk = driver.read_log(request)
        with _parsing:
            return asdict(history.select(chunk, wanted))

    return read


def _read_kept(
    history: LogHistory, wanted: LogFilter, error: Unavailable
) -> dict[str, Any]:
    with _parsing:
        result = replace(history.select(None, wanted), exists=True)
    if not result.records:  # the reader still needs the tail of the current log
        raise error
    failure = (error.code, error.text.as_json(), error.advice.as_json())
    return asdict(result) | {"failure": failure}


def _find_outage(host: Host) -> Unavailable | None:
    """Spare the wait for a timeout if the host's last check failed."""
    if not hasattr(host, "observation"):
        return None
    facts = HostFacts.from_json(host.observation.facts)
    if facts.code in UNREACHABLE_CODES:
        return Unavailable(facts.reason, code=facts.code, advice=facts.cure)
    return None
