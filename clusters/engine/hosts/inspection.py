"""Read a cluster's instances, volumes, images and networks from its hosts."""

from collections.abc import Callable, Collection, Iterable, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TypeVar

from clusters.core.errors import BackendError
from clusters.core.etcd.images import full_reference
from clusters.core.observed import (
    HostFacts,
    ObservedCluster,
    ObservedHost,
    ObservedImage,
)
from clusters.core.spec import ClusterSpec
from clusters.drivers.base import Driver, ListingDriver, networks_of
from clusters.engine.job import Backends

_Observed = TypeVar("_Observed")
# Per host.
_MAX_CONCURRENT_CALLS = 4
# Errors that can take a whole timeout to occur.
UNREACHABLE_CODES = frozenset(
    {"docker_not_answering", "host_unreachable", "jump_host_unreachable"}
)


def inspect_hosts(spec: ClusterSpec, backends: Backends) -> ObservedCluster:
    """Inspect all hosts of a cluster in parallel."""
    return _inspect_all(spec, backends, skipped=())


def inspect_responsive_hosts(spec: ClusterSpec, backends: Backends) -> ObservedCluster:
    """Inspect the hosts, except remote ones that their last check could not reach.

    Only the host check then waits for the timeout, instead of every cluster on it.
    """
    skipped = [
        name
        for name, facts in backends.facts.items()
        if spec.is_published and facts.code in UNREACHABLE_CODES
    ]
    return _inspect_all(spec, backends, skipped)


def _inspect_all(
    spec: ClusterSpec, backends: Backends, skipped: Collection[str]
) -> ObservedCluster:
    def inspect(host: str) -> ObservedHost:
        if host in skipped:
            return ObservedHost(name=host, facts=backends.facts[host])
        return _inspect_or_mark_unusable(spec, host, backends)

    with ThreadPoolExecutor(max_workers=max(len(spec.hosts), 1)) as threads:
        observed = threads.map(inspect, spec.hosts)
        hosts = {host.name: host for host in observed}
    return ObservedCluster(installation=backends.installation, hosts=hosts)


def inspect_host(spec: ClusterSpec, host: str, backends: Backends) -> ObservedHost:
    """Inspect one host; raise BackendError if it does not respond."""
    driver, members = backends.drivers[host], spec.on(host)
    if spec.capabilities.units and isinstance(driver, ListingDriver):
        found = driver.find_named(
            map(spec.instance, members), map(spec.volume, members), spec.version
        )
        return ObservedHost(
            name=host,
            facts=HostFacts(usable=True),
            image=found.image,
            volumes=found.volumes,
            instances=found.instances,
        )
    with ThreadPoolExecutor(max_workers=_MAX_CONCURRENT_CALLS) as threads:
        try:
            return _query_host(spec, host, backends, threads)
        except BackendError:
            threads.shutdown(cancel_futures=True)
            raise


def _inspect_or_mark_unusable(
    spec: ClusterSpec, host: str, backends: Backends
) -> ObservedHost:
    try:
        return inspect_host(spec, host, backends)
    except BackendError as error:
        facts = HostFacts(
            usable=False, code=error.code, reason=error.text, cure=error.advice
        )
        return ObservedHost(name=host, facts=facts)


def _query_host(
    spec: ClusterSpec, host: str, backends: Backends, threads: ThreadPoolExecutor
) -> ObservedHost:
    driver, members = backends.drivers[host], spec.on(host)
    instances = _submit_lookups(
        threads, driver.find_instance, map(spec.instance, members)
    )
    volumes = _submit_lookups(threads, driver.find_volume, map(spec.volume, members))
    reference = spec.version
    if spec.capabilities.images:
        reference = full_reference(
            spec.image, backends.repositories[host], spec.version
        )
    if not spec.capabilities.networks:
        return ObservedHost(
            name=host,
            facts=HostFacts(usable=True),
            image=driver.find_image(reference),
            volumes=_collect_found(volumes),
            instances=_collect_found(instances),
        )
    networks = networks_of(driver)
    image = threads.submit(driver.find_image, reference)
    network = threads.submit(networks.find_network, spec.network_name)
    has_dns = spec.has_own_dns
    dns = threads.submit(driver.find_instance, spec.dns_instance) if has_dns else None
    dns_images = threads.submit(_dns_images, driver, backends) if has_dns else None
    current_image, old_image = dns_images.result() if dns_images else (None, None)
    inside = networks.is_inside(spec.network_name)
    return ObservedHost(
        name=host,
        facts=HostFacts(usable=True),
        image=image.result(),
        network=network.result(),
        volumes=_collect_found(volumes),
        instances=_collect_found(instances),
        dns=dns.result() if dns else None,
        dns_image=current_image,
        old_dns_image=old_image,
        panel_inside=inside is not None,
        panel_on_network=bool(inside),
    )


def _dns_images(
    driver: Driver, backends: Backends
) -> tuple[ObservedImage | None, ObservedImage | None]:
    """Find this version's DNS image or, failing that, an earlier version's."""
    if found := driver.find_image(backends.discovery_context.dns_image):
        return found, None
    return None, driver.find_image(backends.discovery_context.old_dns_image)


def _submit_lookups(
    threads: ThreadPoolExecutor,
    find: Callable[[str], _Observed | None],
    names: Iterable[str],
) -> dict[str, Future[_Observed | None]]:
    return {name: threads.submit(find, name) for name in names}


def _collect_found(
    futures: Mapping[str, Future[_Observed | None]],
) -> dict[str, _Observed]:
    observed = {name: future.result() for name, future in futures.items()}
    return {name: value for name, value in observed.items() if value is not None}
