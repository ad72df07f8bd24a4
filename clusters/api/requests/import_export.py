"""Request serializers for cluster export and Compose import."""

from typing import Any

from rest_framework import serializers

from clusters.api.fields import StrictCharField, StrictSerializer, body_fields
from clusters.api.requests.base import flag_parameter, optional_list, optional_text
from clusters.core.compose.tokens import TokenChoice
from clusters.core.provisioning.fields import CLUSTER_FIELDS
from clusters.queries.compose.import_preview import ImportView, read_import
from clusters.queries.compose.yaml_io import MAX_COMPOSE_SIZE
from clusters.queries.exports import DEFINITION, FORMATS


class ExportQuery(StrictSerializer):
    """The export format."""

    format = serializers.ChoiceField(
        choices=(*FORMATS, DEFINITION),
        default="compose",
        help_text="Compose file, shell commands, systemd units or DNS records.",
    )
    keys = flag_parameter(
        "Return the scripts that install the members' TLS files for this format "
        "instead. They contain private keys, so viewers are refused."
    )
    ca_keys = flag_parameter(
        "Return the CAs with their private keys instead, as PEM files. Admins only."
    )


class ImportBody(StrictSerializer):
    """A Compose file with etcd services, and the settings it does not specify."""

    compose = StrictCharField(
        max_length=MAX_COMPOSE_SIZE, help_text="Content of the Compose file (YAML)."
    )
    env_file = optional_text(
        "Content of the `.env` file next to it. Only the variables that etcd services "
        "use are read; the rest is neither stored nor returned.",
        max_length=MAX_COMPOSE_SIZE,
    )
    name = StrictCharField(max_length=100, help_text="Name of the new cluster.")
    version = optional_text("etcd version. Empty: that of the images in the file.")
    service = optional_text(
        "If the file has several clusters: a service of the one to import.",
        max_length=100,
    )
    hosts = optional_list(
        "Host names. Empty: the first usable host, containers before processes."
    )
    bind_address = optional_text(
        "Address that the ports listen on, such as 0.0.0.0. Empty: that of the ports "
        "in the file, or 127.0.0.1.",
        max_length=100,
    )
    discovery = StrictCharField(
        default=TokenChoice.KEEP.value,
        help_text="What to do with a discovery token in the file: keep or renew.",
    )
    accept = optional_list("Codes of warnings to accept, such as size_even.")

    def get_fields(self) -> dict[str, Any]:
        rows = {"auto_defragment": CLUSTER_FIELDS["auto_defragment"]}
        return {**super().get_fields(), **body_fields(rows)}

    def read(self) -> ImportView:
        given = dict(self.validated_data)
        return read_import(given.pop("compose"), **given)
