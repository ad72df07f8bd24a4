"""Startup gate: the web process loads its code, then waits for the database."""

import os

GATE_VARIABLE = "PANEL_GATE"


class StartupGate:
    """The launcher's side of the gate: a pipe whose EOF lets the web process serve.

    The gate stays open, so a restarted web process passes immediately.
    """

    def __init__(self) -> None:
        self.readable, self.writable = os.pipe()
        self.is_open = False

    def open(self) -> None:
        if not self.is_open:
            os.close(self.writable)
        self.is_open = True

    def variables(self) -> dict[str, str]:
        return {GATE_VARIABLE: str(self.readable)}


def wait_for_gate() -> None:
    """Block until the launcher opens the gate; do nothing without a launcher."""
    descriptor = os.environ.pop(GATE_VARIABLE, "")
    if descriptor:
        os.read(int(descriptor), 1)
        os.close(int(descriptor))
