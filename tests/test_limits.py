"""A limit bounds each user and all users together, and serves waiters in order."""

import gc
from concurrent.futures import ThreadPoolExecutor

import pytest

from clusters.core.errors import LimitError
from clusters.core.text import say
from clusters.limits import Limit, request_scope
from tests.up.panels import until


@pytest.fixture
def limit():
    return Limit(what=say("reads"), per_user=2, total=3, retry_seconds=7)


def test_a_user_at_their_limit_leaves_room_for_others(limit):
    with limit.acquire("ann"), limit.acquire("ann"):
        with pytest.raises(LimitError, match="your limit of 2 reads") as refused:
            limit.acquire("ann")
        with limit.acquire("bob"):
            assert len(limit) == 3
    assert (refused.value.code, refused.value.retry_seconds) == ("throttled", 7)
    assert len(limit) == 0


def test_only_the_total_applies_without_a_user(limit):
    with limit.acquire(None), limit.acquire(None), limit.acquire(None):
        for user in (None, "ann"):
            with pytest.raises(LimitError, match="its limit of 3 reads"):
                limit.acquire(user)


def test_a_second_release_frees_no_other_slot(limit):
    first, second = limit.acquire("ann"), limit.acquire("ann")
    first.release()
    first.release()
    assert len(limit) == 1
    second.release()


def test_a_wait_that_ends_takes_no_slot_later(limit):
    with limit.acquire("ann"), limit.acquire("ann"), pytest.raises(LimitError):
        limit.acquire("ann", wait=0.01)
    assert len(limit) == 0


def test_waiters_are_served_in_order_unless_their_share_is_used(limit):
    held = [limit.acquire(user) for user in ("ann", "ann", "bob")]
    with ThreadPoolExecutor() as threads:
        waiting = {}
        for user in ("ann", "cy", "dan"):
            waiting[user] = threads.submit(limit.acquire, user, wait=60)
            until(lambda: len(limit._waiting) == len(waiting))
        held[2].release()
        slot = waiting["cy"].result()
        assert [each.user for each in limit._waiting] == ["ann", "dan"]
        held[0].release()
        assert waiting["ann"].result().user == "ann"
        assert [each.user for each in limit._waiting] == ["dan"]
        slot.release()


def test_a_slot_can_last_as_long_as_its_request(limit):
    with request_scope():
        slot = limit.acquire("ann")
        slot.release_with_request()
        assert len(limit) == 1
    assert len(limit) == 0


def test_a_dropped_slot_is_free(limit):
    limit.acquire("ann")
    gc.collect()
    assert len(limit) == 0
