import os

import pytest

from etcdpanel.up.gate import GATE_VARIABLE, StartupGate, wait_for_gate


@pytest.fixture
def gate():
    gate = StartupGate()
    yield gate
    gate.open()
    os.close(gate.readable)


def arrive(gate, monkeypatch):
    """Wait at the gate as a child does, with its own copy of the descriptor."""
    monkeypatch.setenv(GATE_VARIABLE, str(os.dup(gate.readable)))
    wait_for_gate()


def test_early_child_waits_until_the_gate_opens(gate, monkeypatch):
    child = os.fork()
    if child == 0:
        os.close(gate.writable)
        arrive(gate, monkeypatch)
        os._exit(0)
    waited = os.waitpid(child, os.WNOHANG)

    gate.open()

    assert waited == (0, 0)
    assert os.waitpid(child, 0) == (child, 0)


def test_restarted_child_passes_immediately(gate, monkeypatch):
    gate.open()

    for _ in range(2):
        arrive(gate, monkeypatch)


def test_no_gate_without_a_launcher(monkeypatch):
    monkeypatch.delenv(GATE_VARIABLE, raising=False)

    wait_for_gate()
