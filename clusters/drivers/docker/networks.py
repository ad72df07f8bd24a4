"""Docker driver methods that manage networks and their attached containers."""

from collections.abc import Mapping
from contextlib import suppress

import docker.errors
import docker.types

from clusters.core.errors import BackendError
from clusters.core.observed import ObservedInstance
from clusters.core.text import say
from clusters.drivers.docker import in_use, panel_container, parsing
from clusters.drivers.docker.api_errors import get_error_message, translate_api_error
from clusters.drivers.docker.client import Client
from clusters.drivers.docker.inspection import DockerInspector


class NetworkMixin(DockerInspector):
    """Network methods of the Docker driver."""

    def create_network(
        self, name: str, labels: Mapping[str, str], subnet: str = ""
    ) -> None:
        pools = [docker.types.IPAMPool(subnet=subnet)] if subnet else []
        addresses = docker.types.IPAMConfig(pool_configs=pools)
        with self._engine.use_client() as client:
            client.create_network(
                name,
                driver="bridge",
                check_duplicate=True,
                labels=dict(labels),
                ipam=addresses if subnet else None,
            )

    def remove_network(self, network_id: str) -> None:
        """Disconnect this panel's workers, then remove the network.

        Docker would remove it despite a stopped worker, which then could not start.
        """
        with self._engine.use_client() as client, suppress(docker.errors.NotFound):
            self._disconnect_panel_containers(client, network_id)
            try:
                client.remove_network(network_id)
            except docker.errors.NotFound:
                return
            except docker.errors.APIError as error:
                # A health check that began earlier may have joined again.
                if not self._disconnect_panel_containers(client, network_id):
                    raise _network_in_use_error(client, network_id, error) from error
                client.remove_network(network_id)

    def _disconnect_panel_containers(self, client: Client, network_id: str) -> int:
        """Disconnect all of this panel's workers and return how many there were."""
        own = self._own_container()
        if own is None:
            return 0
        name = client.inspect_network(network_id)["Name"]
        panels = panel_container.find_panel_containers(client, own, name)
        for panel in panels:
            _disconnect(client, panel, network_id)
        return len(panels)

    def find_attached(self, network: str) -> tuple[ObservedInstance, ...]:
        own = self._own_container()
        with self._engine.use_client() as client:
            listed = client.containers(all=True, filters={"network": [network]})
            panels = (
                panel_container.find_panel_containers(client, own, network)
                if own
                else ()
            )
        found = map(parsing.parse_listed_container, listed)
        return tuple(container for container in found if container.id not in panels)

    def join_network(self, network: str) -> None:
        own = self._own_container()
        if own is None:
            raise BackendError(
                say("The panel is not running in a container on this engine."),
                code="panel_not_inside",
            )
        with self._engine.use_client() as client:
            try:
                client.connect_container_to_network(own["Id"], network)
            except docker.errors.APIError as error:
                if "already exists in network" not in get_error_message(error):
                    raise

    def leave_network(self, network: str) -> None:
        own = self._own_container()
        if own is None:
            return
        with self._engine.use_client() as client:
            _disconnect(client, own["Id"], network)

    def connect_instance(
        self, network: str, instance_id: str, aliases: tuple[str, ...]
    ) -> None:
        """Connect a container to a network, unless it is already connected.

        Docker validates nothing for a stopped container, so the network's existence and
        the container's aliases are checked first.
        """
        with self._engine.use_client() as client:
            client.inspect_network(network)
            if _is_connected(client, network, instance_id, aliases):
                return
            try:
                client.connect_container_to_network(
                    instance_id, network, aliases=list(aliases)
                )
            except docker.errors.APIError as error:
                if "already exists in network" not in get_error_message(error):
                    raise

    def disconnect_instance(self, network: str, instance_id: str) -> None:
        """Disconnect a container; a missing container or network is not an error."""
        with self._engine.use_client() as client:
            _disconnect(client, instance_id, network)


def _disconnect(client: Client, container: str, network: str) -> None:
    try:
        client.disconnect_container_from_network(container, network)
    except docker.errors.NotFound:
        return
    except docker.errors.APIError as error:
        if "is not connected" not in get_error_message(error):
            raise


def _is_connected(
    client: Client, network: str, instance_id: str, aliases: tuple[str, ...]
) -> bool:
    """Return whether the container is connected; raise if it lacks an alias.

    It is not reconnected because others may be using it under its current names.
    """
    container = client.inspect_container(instance_id)
    if network not in container["NetworkSettings"]["Networks"]:
        return False
    missing = set(aliases) - set(in_use.iter_container_names(container, network))
    if missing:
        raise BackendError(
            say(
                "The container {name} is already connected to the network {network}, "
                "but without the name {alias}.",
                name=container["Name"].removeprefix("/"),
                network=network,
                alias=", ".join(sorted(missing)),
            ),
            code="alias_missing",
            advice=say("Disconnect it from the network, then try again."),
        )
    return True


def _network_in_use_error(
    client: Client, network_id: str, error: docker.errors.APIError
) -> BackendError:
    """Return an error naming the connected containers, which older engines omit."""
    if "active endpoints" not in get_error_message(error):
        return translate_api_error(error)
    connected = client.inspect_network(network_id).get("Containers") or {}
    names = sorted(container["Name"] for container in connected.values())
    return BackendError(
        say(
            "Some containers are still connected to the network: {names}",
            names=", ".join(names) or "?",
        ),
        code="network_in_use",
        advice=say("Disconnect or remove those containers first."),
    )
