"""Members whose data somebody removes by hand, as a failing disk would."""

import re
import shutil
import signal

from tests.scenarios.panels import PanelClient, engine_client, find_member_processes
from tests.up.panels import Panel


def lose_process(panel: Panel, name: str, member: str) -> None:
    """All data of a member that runs as a process, and the member with it."""
    pattern = re.compile(rf"{name}-{member}-data(-\w+)?")
    volumes = panel.home.path / "hosts/local/volumes"
    for folder in [each for each in volumes.iterdir() if pattern.fullmatch(each.name)]:
        shutil.rmtree(folder)
    for process in find_member_processes(panel):
        if re.search(rf"/{pattern.pattern}/", " ".join(process.cmdline())):
            process.send_signal(signal.SIGKILL)


def lose_container(name: str, member: str) -> None:
    """The same of one that runs on an engine."""
    client = engine_client()
    client.containers.get(f"{name}-{member}").remove(force=True)
    for volume in client.volumes.list(filters={"name": f"{name}-{member}-data"}):
        volume.remove(force=True)
    client.close()


def is_lost(driven: PanelClient, name: str, member: str) -> bool:
    """The panel has seen it, and offers to replace the member."""
    rows = {row["name"]: row for row in driven.members(name)}
    return rows[member]["status"] == "lost" and rows[member]["remedy"] == "replace"


def may_be_replaced(driven: PanelClient, name: str, member: str) -> bool:
    """It is lost, and the others have elected a leader again."""
    if not is_lost(driven, name, member):
        return False
    path = f"/clusters/{name}/members/{member}/replace/?dry_run=true"
    status, plan = driven.ask("POST", path)
    return (status, plan["errors"]) == (200, {})
