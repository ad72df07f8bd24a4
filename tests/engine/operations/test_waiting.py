"""A worker idles between the attempts of a step that waits."""

from clusters.core.outcome import NotYet
from clusters.core.text import say
from clusters.engine.operations import step_runner
from clusters.engine.operations.journal import Journal


def test_a_waiting_step_does_not_make_the_worker_spin(create, finish, monkeypatch):
    execute, get_requests = step_runner.execute_step, Journal.get_user_requests
    polls, polls_at_attempt = [], []

    def count_poll(journal):
        polls.append(journal)
        return get_requests(journal)

    def wait_once(job):
        if job.step.kind == "check_host":
            polls_at_attempt.append(len(polls))
            if len(polls_at_attempt) == 1:
                return NotYet(why=say("not visible on the host yet"), retry_in=1.0)
        return execute(job)

    monkeypatch.setattr(Journal, "get_user_requests", count_poll)
    monkeypatch.setattr(step_runner, "execute_step", wait_once)

    assert finish(create()).state == "succeeded"
    first, second = polls_at_attempt
    assert second - first < 30
