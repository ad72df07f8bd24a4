"""Take one snapshot of the world, as far as one cluster goes."""

from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TypeVar

from clusters.core.errors import BackendError
from clusters.core.images import full_reference
from clusters.core.observed import (
    HostFacts,
    ImageSeen,
    ObservedCluster,
    ObservedHost,
)
from clusters.core.spec import ClusterSpec
from clusters.drivers.base import Driver, networks_of
from clusters.engine.job import Tools

_Seen = TypeVar("_Seen")
# Questions to one host at a time.
_AT_ONCE = 4


def observe(spec: ClusterSpec, tools: Tools) -> ObservedCluster:
    """Look at every host of a cluster, side by side."""
    with ThreadPoolExecutor(max_workers=max(len(spec.hosts), 1)) as threads:
        seen = threads.map(lambda host: _observe_host(spec, host, tools), spec.hosts)
        hosts = {host.name: host for host in seen}
    return ObservedCluster(installation=tools.installation, hosts=hosts)


def look_at(spec: ClusterSpec, host: str, tools: Tools) -> ObservedHost:
    """One host, a few questions at a time; BackendError when it does not answer."""
    with ThreadPoolExecutor(max_workers=_AT_ONCE) as threads:
        try:
            return _look(spec, host, tools, threads)
        except BackendError:
            threads.shutdown(cancel_futures=True)
            raise


def _observe_host(spec: ClusterSpec, host: str, tools: Tools) -> ObservedHost:
    try:
        return look_at(spec, host, tools)
    except BackendError as error:
        facts = HostFacts(
            usable=False, code=error.code, reason=error.text, cure=error.advice
        )
        return ObservedHost(name=host, facts=facts)


def _look(
    spec: ClusterSpec, host: str, tools: Tools, threads: ThreadPoolExecutor
) -> ObservedHost:
    driver, members = tools.drivers[host], spec.on(host)
    instances = _ask(threads, driver.find_instance, map(spec.instance, members))
    volumes = _ask(threads, driver.find_volume, map(spec.volume, members))
    reference = spec.version
    if spec.capabilities.images:
        reference = full_reference(spec.image, tools.repositories[host], spec.version)
    if not spec.capabilities.networks:
        return ObservedHost(
            name=host,
            facts=HostFacts(usable=True),
            image=driver.find_image(reference),
            volumes=_found(volumes),
            instances=_found(instances),
        )
    networks = networks_of(driver)
    image = threads.submit(driver.find_image, reference)
    network = threads.submit(networks.find_network, spec.network_name)
    has_dns = spec.has_own_dns
    dns = threads.submit(driver.find_instance, spec.dns_instance) if has_dns else None
    dns_images = threads.submit(_dns_images, driver, tools) if has_dns else None
    today, earlier = dns_images.result() if dns_images else (None, None)
    inside = networks.is_inside(spec.network_name)
    return ObservedHost(
        name=host,
        facts=HostFacts(usable=True),
        image=image.result(),
        network=network.result(),
        volumes=_found(volumes),
        instances=_found(instances),
        dns=dns.result() if dns else None,
        dns_image=today,
        old_dns_image=earlier,
        panel_inside=inside is not None,
        panel_on_network=bool(inside),
    )


def _dns_images(
    driver: Driver, tools: Tools
) -> tuple[ImageSeen | None, ImageSeen | None]:
    """That of this panel; when it is not there, that of an earlier one."""
    if found := driver.find_image(tools.discovery_context.dns_image):
        return found, None
    return None, driver.find_image(tools.discovery_context.old_dns_image)


def _ask(
    threads: ThreadPoolExecutor,
    find: Callable[[str], _Seen | None],
    names: Iterable[str],
) -> dict[str, Future[_Seen | None]]:
    return {name: threads.submit(find, name) for name in names}


def _found(asked: Mapping[str, Future[_Seen | None]]) -> dict[str, _Seen]:
    seen = {name: answer.result() for name, answer in asked.items()}
    return {name: thing for name, thing in seen.items() if thing is not None}
