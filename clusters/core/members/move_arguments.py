"""The arguments that moving a member, spreading a cluster and draining a host share."""

from collections.abc import Iterable

from clusters.core.members.declaration import Argument
from clusters.core.provisioning.fields import FieldKind
from clusters.core.text import say


def parse_host_names(values: Iterable[str]) -> tuple[str, ...]:
    """Return the names in values that may each be a comma-separated list."""
    names = (name.strip() for value in values for name in value.split(","))
    return tuple(filter(None, names))


WAIT_FOR_CLIENTS = Argument(
    name="wait_for_clients",
    kind=FieldKind.FLAG,
    label=say("Pause before each endpoint closes, so that I can switch clients"),
    help=say("Pause before each endpoint closes, until the operation is resumed."),
)
DRAIN_HOSTS = Argument(
    name="hosts",
    kind=FieldKind.TEXTS,
    label=say("New hosts"),
    help=say("Hosts for the members. Default: the best ones by zone and load."),
    argument="--to",
    metavar="NAME",
    convert=parse_host_names,
)
