"""The step that checks the network paths to members that are about to be published."""

from collections.abc import Iterable, Iterator

from clusters.core.plan import Step, StepKind
from clusters.core.spec import ClusterSpec, MemberSpec
from clusters.core.text import say


def path_check_steps(
    spec: ClusterSpec, members: Iterable[MemberSpec]
) -> Iterator[Step]:
    """Yield one check for those of the members that have a published address.

    Its target is the only such member, or else the cluster, which stands for all. In
    containers it must follow the pulls, because it runs the members' image.
    """
    published = {m.name for m in spec.as_published().members if m.published_address}
    names = [member.name for member in members if member.name in published]
    if names:
        yield Step(
            kind=StepKind.CHECK_PATHS,
            target=spec.name if names[1:] else names[0],
            cause=say("the machines must reach one another's ports"),
        )
