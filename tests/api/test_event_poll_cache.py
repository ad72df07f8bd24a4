import pytest

from clusters.api.stream_cache import MAX_CACHED, PollCache

pytestmark = pytest.mark.django_db


@pytest.fixture
def log(create):
    return create("shop")


@pytest.fixture
def recorded_polls():
    return PollCache()


def key(log, language="en", after=0):
    return (log.operation.pk, language, after)


def test_poll_is_shared_with_readers_that_arrived_before_it(log, recorded_polls):
    poll = recorded_polls.poll(key(log), None)
    assert recorded_polls.get_since(key(log), poll.began) is poll
    assert recorded_polls.get_since(key(log), poll.began - 1) is poll


def test_later_reader_needs_a_new_poll(log, recorded_polls):
    poll = recorded_polls.poll(key(log), None)
    assert recorded_polls.get_since(key(log), poll.began + 0.001) is None


def test_polls_are_keyed_by_position_and_language(log, recorded_polls):
    poll = recorded_polls.poll(key(log), None)
    assert recorded_polls.get_since(key(log, after=poll.last), poll.began) is None
    assert recorded_polls.get_since(key(log, "zh-hans"), poll.began) is None


def test_poll_returns_nothing_if_the_operation_is_unchanged(log, recorded_polls):
    poll = recorded_polls.poll(key(log), None)
    assert recorded_polls.poll(key(log, after=poll.last), poll.mark) is None
    log.write("something new")
    found = recorded_polls.poll(key(log, after=poll.last), poll.mark)
    assert b"something new" in found.lines
    assert found.last == poll.last + 1


def test_progress_event_is_serialized_once(log, recorded_polls):
    poll = recorded_polls.poll(key(log), None)
    assert poll.steps.startswith(b"event: progress\ndata: {")
    assert poll.steps is poll.steps


def test_old_polls_are_evicted(log, recorded_polls):
    first = recorded_polls.poll(key(log), None)
    for after in range(1, MAX_CACHED + 1):
        recorded_polls.poll(key(log, after=after), None)
    assert recorded_polls.get_since(key(log), first.began) is None
    assert recorded_polls.get_since(key(log, after=MAX_CACHED), first.began) is not None
