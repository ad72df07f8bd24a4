"""Docker driver methods for helper containers that are not members."""

from collections.abc import Mapping

import docker.errors

from clusters.core.errors import BackendError
from clusters.core.text import say
from clusters.drivers.base import ServiceSpec
from clusters.drivers.docker import archives, container_specs
from clusters.drivers.docker.inspection import DockerInspector


class ServiceMixin(DockerInspector):
    """Methods for a cluster's helper containers, such as DNS servers."""

    def create_service(self, service: ServiceSpec) -> None:
        body = container_specs.build_service_body(service)
        with self._engine.use_client() as client:
            try:
                client.create_container_from_config(  # type: ignore[no-untyped-call]
                    body, service.name
                )
            except docker.errors.ImageNotFound as error:
                raise BackendError(
                    say(
                        "The image {reference} does not exist.", reference=service.image
                    ),
                    code="image_not_found",
                    advice=say(
                        "Check the name and the version, or choose an available image."
                    ),
                ) from error

    def start_service(self, instance_id: str, files: Mapping[str, str]) -> None:
        """Write all files and start; an earlier write may have been incomplete."""
        with self._engine.use_client() as client:
            for folder, archive in archives.pack_by_folder(files).items():
                client.put_archive(instance_id, folder, archive)
            client.start(instance_id)
