"""Gives a recorded home an epoch, and describes where it is recorded."""

import tempfile
from pathlib import Path
from typing import Any

from tests.promises.home import epoch_volume
from tests.scenarios.panels import PanelClient
from tests.up.panels import until


def restore_and_take_over(driven: PanelClient) -> None:
    """Replace the database with its own archive, while the members keep running."""
    panel = driven.panel
    panel.command("stop")
    panel.end()
    with tempfile.TemporaryDirectory() as folder:
        (passphrase := Path(folder, "passphrase")).write_text("of a passing archive")
        arguments = (f"{folder}/archive", f"--passphrase-file={passphrase}")
        driven.manage("backup_panel", *arguments)
        for file in panel.home.path.glob(f"{panel.home.database.name}*"):
            file.unlink()
        driven.manage("restore_panel", *arguments, "--take-over")
    panel.start()


def record_epoch(driven: PanelClient) -> dict[str, Any]:
    def is_recorded(state: Any) -> bool:
        records = (*state["hosts"], *state["destinations"])
        return not any(record["is_pending"] for record in records)

    state = until(lambda: driven.get("/takeover/"), holds=is_recorded)
    assert state["epoch"]
    assert epoch_volume(driven.panel)
    return {"takeover": state, "volume": epoch_volume(driven.panel)}
