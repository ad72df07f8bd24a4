"""Check a host, pin its identity at first contact, and store the observation."""

from collections.abc import Callable
from dataclasses import replace

from django.db.models import Q, QuerySet

from clusters.core.epochs import record_name
from clusters.core.hosts.access import Authentication
from clusters.core.hosts.duplicates import mark_duplicate
from clusters.core.labels import ANY_INSTALLATION
from clusters.core.observed import HostFacts
from clusters.core.spec import HostKind
from clusters.drivers.base import Driver
from clusters.engine import epochs, wiring
from clusters.engine.health import stale_members
from clusters.engine.health.results import is_outdated
from clusters.engine.health.threads import network_call
from clusters.engine.hosts import orphans, other_panels
from clusters.engine.hosts.listings import Listing, list_host
from clusters.models import Host, Installation, Observation
from clusters.models.backups.clock_guard import read_uptime
from clusters.models.db.unsynced import unsynced_atomic
from clusters.models.guards.panel_state import get_panel_state

_PINS = ("host_key", "jump_host_key")


def observe_host(
    host: Host,
    lister: Callable[[Driver, str], Listing | None] = list_host,
    *,
    is_repeat: bool = False,
) -> HostFacts:
    """Check whether a host is usable, find its orphans, and store the result.

    Nothing is stored if the host was removed or given another connection meanwhile.
    An outdated check, as of a worker that was frozen, is repeated once.
    """
    began = read_uptime()
    if host.engine_id and not host.members.exists():
        host.engine_id = ""  # no members there: accept any engine
    driver = wiring.driver_for(host)
    with network_call():
        facts = replace(driver.facts(), repository=wiring.repository_of(host))
        listing = lister(driver, ANY_INSTALLATION) if facts.usable else None
    if HostKind(host.kind).capabilities.local and wiring.may_run_in_container():
        # Other machines cannot reach a container's address.
        facts = replace(facts, address="", in_panel_container=True)
    if not _if_unchanged(host).exists():
        return facts
    facts = _store_identity(host, facts)
    if facts.usable:
        state = get_panel_state()
        panel = state.installation or Installation.get_id()
        listing, foreign = other_panels.review_listing(host, driver, listing, panel)
        if listing is not None:
            volumes = listing.volumes.values()
            epochs.observe_host_epoch(host, driver, volumes, state, network_call)
            record = record_name(panel)
            listing = listing.select(lambda found: found.name != record)
        remaining = orphans.remove_safe_orphans(
            orphans.find_orphans(host, listing), host, driver
        )
        facts = replace(facts, orphans=remaining, foreign_members=foreign)
        stale_members.remove_stale_members(host, driver, listing)
    else:
        facts = _with_last_address(host, facts)
    if not is_repeat and is_outdated(began):
        return observe_host(host, is_repeat=True)
    status = "usable" if facts.usable else "unusable"
    with unsynced_atomic():
        if _if_unchanged(host).select_for_update().exists():
            Observation.keep(status, facts.as_json(), host=host)
    return facts


def _if_unchanged(host: Host) -> QuerySet[Host]:
    """Select the host's row if it still has the connection that was checked."""
    return Host.objects.filter(pk=host.pk, **host.connection)


def _store_identity(host: Host, facts: HostFacts) -> HostFacts:
    """Pin the SSH servers and the engine; a user must accept different ones.

    Returns the facts, as unusable if the machine already is another host.
    """
    for pin in _PINS:
        presented = getattr(facts, pin)
        is_first = presented and not getattr(host, pin)
        if is_first and _if_unchanged(host).update(**{pin: presented}):
            setattr(host, pin, presented)
    if not facts.usable or not facts.engine_id or facts.engine_id == host.engine_id:
        return facts
    original = _find_original(host, facts.engine_id)
    _if_unchanged(host).update(engine_id="" if original else facts.engine_id)
    if original is None:
        return facts
    return mark_duplicate(facts, HostKind(host.kind), original.name)


def _find_original(host: Host, engine_id: str) -> Host | None:
    """Return the host that has this ID and takes precedence: in use, or older.

    Hosts without credentials of their own have always been able to share an engine.
    """
    if host.authentication == Authentication.ENVIRONMENT:
        return None
    precedes = Q(members__isnull=False)
    if not host.members.exists():
        precedes |= Q(pk__lt=host.pk) | Q(authentication=Authentication.ENVIRONMENT)
    others = Host.objects.filter(kind=host.kind, engine_id=engine_id)
    return others.exclude(pk=host.pk).filter(precedes).order_by("pk").first()


def _with_last_address(host: Host, facts: HostFacts) -> HostFacts:
    """Keep the address, engine and architecture while the host is unreachable."""
    previous = Observation.objects.filter(host=host).first()
    if previous is None:
        return facts
    is_docker = HostKind(host.kind).capabilities.containers
    return replace(
        facts,
        address=facts.address or previous.facts.get("address", ""),
        loopback_id=previous.facts.get("loopback_id"),
        # Its release decides who can reach the members, which may still be running.
        engine=facts.engine or (previous.facts.get("engine", "") if is_docker else ""),
        architecture=facts.architecture or previous.facts.get("architecture", ""),
    )
