"""The errors and warnings of a migration, as far as the stored state shows them."""

from collections.abc import Iterator, Sequence

from clusters.core.errors import Problem
from clusters.core.text import say
from clusters.models import Cluster


def source_problems(source: Cluster) -> Iterator[Problem]:
    """Yield the reasons why a cluster cannot be moved to any target."""
    if source.is_managed:
        text = say("The panel already manages {name}.", name=source.name)
        yield Problem(field="name", code="already_managed", text=text)


def migration_problems(
    source: Cluster, target: Cluster, client_ports: Sequence[int] = ()
) -> Iterator[Problem]:
    """Yield the problems of a cut-over. A rehearsal has only its errors."""
    yield from source_problems(source)
