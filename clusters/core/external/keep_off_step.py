"""The step that keeps the members that are not restored off across a reboot."""

from collections.abc import Iterator, Sequence

from clusters.core.external.machine_scripts import keep_off_script
from clusters.core.external.repair_machines import Machines
from clusters.core.repair.manual_steps import ManualStep
from clusters.core.text import say


def keep_off_steps(machines: Machines, names: Sequence[str]) -> Iterator[ManualStep]:
    if not names:
        return
    when = say(
        "Old members could form a second cluster. Do this now, and on a lost machine "
        "as soon as it returns, but not after you have added its member again."
    )
    yield ManualStep(
        "keep-off",
        say("Keep {names} off, also after a reboot", names=", ".join(names)),
        machines.describe_stop(when),
        machines.each(names if machines.installer.stop else [], keep_off_script),
    )
