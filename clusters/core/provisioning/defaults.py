"""The defaults of a new cluster, which every interface applies to what was entered.

A `ClusterRequest` has no defaults left to apply: a field that a stored one omits is
off. The values are in `CLUSTER_FIELDS` and in `clusters.core.etcd.default_options`.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from clusters.core.etcd.default_options import (
    NARROW_CORS,
    with_default_options,
    with_inherited_defaults,
)
from clusters.core.provisioning.fields import CLUSTER_FIELDS
from clusters.core.request import ClusterRequest

# The flags that are on unless the user declines them.
DEFAULT_FLAGS = {n: True for n, row in CLUSTER_FIELDS.items() if row.default is True}


def with_create_defaults(entered: Mapping[str, Any]) -> dict[str, Any]:
    """Return the fields of a create request with the defaults that they leave open."""
    fields = {**DEFAULT_FLAGS, **entered}
    options = with_default_options(fields.get("options", {}), has_tls=fields["tls"])
    return fields | {"options": options}


def with_source_defaults(request: ClusterRequest) -> ClusterRequest:
    """Add the options for which the source of an import or a copy shows no setting."""
    if request.is_store:  # its few keys are short-lived
        return replace(request, options={**NARROW_CORS, **request.options})
    options = with_inherited_defaults(request.options, has_tls=request.tls)
    return replace(request, options=options)


def new_cluster_request(**entered: Any) -> ClusterRequest:
    return ClusterRequest(**with_create_defaults(entered))
