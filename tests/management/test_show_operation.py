"""`show_operation`: the steps, the log and the result."""

import threading

from clusters.core.text import say
from clusters.management import progress_display
from clusters.management.terminal.local import LocalTerminal
from clusters.models import Event, Operation, StepRecord
from clusters.models.event import LogLine
from clusters.queries.operations.progress import EVENT_PAGE
from tests.management.conftest import worker_thread


def test_following_prints_what_is_shown_afterwards(manage, create, late_worker):
    create()

    followed = manage("show_operation", "a", "--follow")

    assert (followed.code, followed.err) == (0, "")
    data = manage("show_operation", "a", "--json").json()
    shown = manage("show_operation", data["operation"][:8])
    assert {step["state"] for step in data["steps"]} == {"succeeded"}
    for output in (followed.out, shown.out):
        assert all(line["message"] in output for line in data["log"])
        assert "\nStart etcd1 " in output
        assert "State: succeeded" in output
        assert "\nMEMBER  HOST   STARTED  JOINED  LEADER  VERSION\netcd1 " in output
    assert data["membership"][0]["milestones"]["joined"] == "reached"


def test_a_failure_sets_the_exit_code_only_when_following(
    manage, create, worker, world
):
    world.add_volume("a-etcd1-data")
    create("--wait")

    shown = manage("show_operation", "a")

    assert shown.code == 0
    assert f"Error code: {Operation.objects.get().code}" in shown.out
    assert manage("show_operation", "a", "--follow").code == 1


def test_following_ends_at_the_timeout(manage, create):
    create()

    done = manage("show_operation", "a", "--follow", "--timeout", "0.01", "--json")

    assert (done.code, done.json()["state"]) == (4, "queued")


def test_following_prints_each_new_percentage_of_a_silent_step(
    manage, create, monkeypatch
):
    with worker_thread(begin := threading.Event()):  # it must not claim what follows
        begin.set()
        create("--wait")
    Operation.objects.update(state="running", finished_at=None)
    step = StepRecord.objects.filter(pk=StepRecord.objects.all()[0].pk)
    counts = [50, 50, 150]

    def advance(*_):
        if counts:
            numbers = {"current": counts.pop(0), "total": 200}
            step.update(kind="restore_keys", target="a", state="running")
            step.update(progress=numbers)
        else:
            step.update(state="succeeded")
            Operation.objects.update(state="succeeded")

    monkeypatch.setattr(LocalTerminal, "wait", advance)
    monkeypatch.setattr(progress_display, "PERCENTAGE_SECONDS", 0)

    lines = manage("show_operation", "a", "--follow").out.splitlines()

    assert [line.split(" ", 2)[2] for line in lines if line.endswith("%")] == [
        "Restore keys of a 25%",
        "Restore keys of a 75%",
    ]


def test_a_log_longer_than_one_page_is_complete(manage, create):
    create()
    operation = Operation.objects.get()
    lines = [LogLine(code="note", text=say("{n}", n=n)) for n in range(EVENT_PAGE)]
    last = operation.last_event + len(lines)
    Event.write(operation.pk, last, lines)

    log = manage("show_operation", "a", "--json").json()["log"]

    assert [line["number"] for line in log] == list(range(1, last + 1))
