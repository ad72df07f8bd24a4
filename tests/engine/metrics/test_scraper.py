"""Scrapes are shared between workers, back off, and keep the history bounded."""

import threading
import time
from collections import Counter
from datetime import timedelta

import pytest
from django.db import connection
from django.db.models.functions import Now
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from clusters import actions
from clusters.core.errors import NotFoundError
from clusters.core.health.space import DEFAULT_QUOTA
from clusters.core.metrics.problems import ScrapeProblem
from clusters.core.metrics.schedule import Schedule
from clusters.core.metrics.series import Series
from clusters.engine.health import full_check
from clusters.engine.metrics import claims, history, results
from clusters.engine.metrics.clock import ScrapeClock
from clusters.engine.metrics.scraper import Scraper
from clusters.etcd.fake_connection import FakeConnection
from clusters.models import Cluster, Member, MetricChunk, MetricScrape, Observation
from clusters.queries import ChangeRequest
from clusters.queries.cluster_rows import find_cluster
from clusters.queries.members.rows import member_rows
from clusters.queries.metrics.recent import recent_metrics
from tests.engine.conftest import ACTOR
from tests.engine.metrics.rounds import make_due, scrape, stored
from tests.support import builders
from tests.support.health.metric_pages import metrics_page
from tests.support.health.stored_metrics import store_history
from tests.up.panels import TIMEOUT_SECONDS, until

NAMES = ["etcd1", "etcd2", "etcd3"]


class Pages:
    """The members' pages by name: `values` of `metrics_page`, or `text`."""

    def __init__(self, cluster):
        spec = cluster.to_spec()
        self.values = {m.name: {"member_id": spec.member_id(m)} for m in spec.members}
        self.text = {}
        self.requests = Counter()

    def get(self, member, _seconds):
        self.requests[member] += 1
        return self.text.get(member, metrics_page(**self.values.get(member, {})))


@pytest.fixture
def pages(cluster, monkeypatch):
    pages = Pages(cluster)
    monkeypatch.setattr(FakeConnection, "metrics", pages.get)
    monkeypatch.setattr("clusters.engine.metrics.targets._MAX_CHECK_AGE_SECONDS", 600)
    monkeypatch.setattr(Schedule, "max_age", 600)
    return pages


def test_a_worker_continues_from_the_counters_of_another(cluster, pages):
    first = scrape(cluster)
    assert (list(first.members), first.problems) == (NAMES, {})
    assert first.members["etcd1"].requests_per_second is None
    pages.values["etcd1"] |= {"requests": 50, "leader_changes": 3, "fsyncs": [0.7]}
    member = scrape(cluster).members["etcd1"]
    assert member.requests_per_second > 0
    assert 0.512 < member.fsync_p99 <= 1.024
    assert [changes.number for changes in member.leader_changes] == [2]
    assert sum(stored(cluster, "etcd1", Series.LEADER_CHANGES)) == 2


def test_counts_stay_the_same_when_samples_move_to_chunks(cluster, pages):
    scraper = Scraper()
    for number in range(results.MAX_PENDING + 2):
        assert MetricChunk.objects.exists() == (number >= results.MAX_PENDING)
        pages.values["etcd2"]["failed"] = 3 * number
        scrape(cluster, scraper)
    for days in (1 / 24, 1, 30):
        assert (
            sum(stored(cluster, "etcd2", Series.FAILED_PROPOSALS, days)) == 3 * number
        )


def test_a_claimed_cluster_is_not_claimed_again_and_idling_writes_nothing(
    cluster, pages
):
    claims.enroll()
    later = timezone.now() + timedelta(seconds=5)
    assert [row.pk for row in claims.claim_due(5, 30, later)] == [cluster.pk]
    with CaptureQueriesContext(connection) as queries:
        claims.enroll()
        assert claims.claim_due(5, 30, later) == []
    assert {query["sql"].split()[0] for query in queries} == {"SELECT"}
    assert claims.claim_due(5, 30, later - timedelta(hours=1))  # the clock was set back


def test_a_cluster_is_not_scraped_while_its_health_checks_pause(cluster, pages, delete):
    scrape(cluster)
    delete()
    scrape(cluster)
    assert pages.requests == dict.fromkeys(NAMES, 1)


def test_a_worker_follows_a_resize(cluster, pages, change):
    scraper = Scraper()
    scrape(cluster, scraper)
    assert change("resize", size=5).state == "succeeded"
    pages.values = Pages(Cluster.objects.get()).values
    found = scrape(cluster, scraper)
    assert (len(found.members), found.problems) == (5, {})


def test_a_scrape_during_a_resize_knows_the_members_that_have_yet_to_join(
    cluster, pages
):
    scraper = Scraper()
    scrape(cluster, scraper)
    actions.change_members(ACTOR, "a", ChangeRequest(kind="resize", size=5))
    # As a step that began before the resize leaves it.
    Cluster.objects.update(generation=cluster.generation)
    rows = list(MetricScrape.objects.all())
    (due,) = scraper._loader.load(rows, 0)
    ports = {due.etcd.access(target.name).client.port for target in due.targets}
    assert len(ports) == 5


def test_a_name_from_before_or_after_a_resize_is_no_end_of_an_iteration(cluster):
    spec = cluster.to_spec()
    with pytest.raises(NotFoundError, match="a has no member named etcd4"):
        list(map(spec.member, ["etcd1", "etcd4"]))
    actions.change_members(ACTOR, "a", ChangeRequest(kind="resize", size=5))
    assert [row.name for row in member_rows(find_cluster("a"), spec)] == NAMES


def test_only_one_of_two_concurrent_scrapes_is_stored(cluster, pages, monkeypatch):
    scrape(cluster)
    pages.values["etcd1"]["failed"] = 5
    store, held = results.store, []
    monkeypatch.setattr(results, "MAX_PENDING", 2)
    monkeypatch.setattr(results, "store", held.append)
    scrape(cluster)
    scrape(cluster)
    for batch in held:
        store(batch)
    assert (len(held), MetricScrape.objects.get().version) == (2, 2)
    assert sum(stored(cluster, "etcd1", Series.FAILED_PROPOSALS)) == 5


def test_without_metrics_sizes_come_from_health_checks_and_requests_back_off(
    cluster, pages
):
    pages.text = {"etcd1": "<html>", "etcd2": ""}
    for _ in range(5):
        found = scrape(cluster)
    assert found.problems == {
        "etcd1": ScrapeProblem.NOT_A_MEMBER,
        "etcd2": ScrapeProblem.NO_RESPONSE,
    }
    assert pages.requests == {"etcd1": 3, "etcd2": 3, "etcd3": 5}
    size = Observation.objects.get(member__name="etcd1").facts["db_size"]
    member = found.members["etcd1"]
    assert (member.size, member.quota, member.memory) == (size, DEFAULT_QUOTA, None)
    assert set(stored(cluster, "etcd1", Series.SIZE)) == {size}

    pages.text, row = {}, MetricScrape.objects.get()
    for state in row.states.values():
        state["failed_at"] -= 61
    row.save()
    assert scrape(cluster).problems == {}


def test_a_member_that_is_down_is_not_dialed_and_has_no_sample(cluster, pages, world):
    world.remove("a-etcd2")
    full_check.observe_cluster(cluster)
    found = scrape(cluster)
    assert found.problems == {"etcd2": ScrapeProblem.MEMBER_DOWN}
    assert list(found.members) == list(pages.requests) == ["etcd1", "etcd3"]


def test_the_page_of_another_etcd_is_not_stored(cluster, pages):
    pages.values["etcd3"] = {"member_id": 77, "size": 999_999}
    assert scrape(cluster).problems == {"etcd3": ScrapeProblem.OTHER_MEMBER}
    assert 999_999 not in stored(cluster, "etcd3", Series.SIZE)


def test_hung_members_do_not_delay_other_clusters(cluster, pages, host, monkeypatch):
    for number in range(4):
        hung = builders.cluster_row(
            f"hung{number}", host=host, members=1, first_port=30_000 + 20 * number
        )
        hung.members.update(name="hung")
        Observation.keep("unreachable", {}, cluster=hung)
    released, waiting = threading.Event(), []

    def get(_self, member, seconds):
        if member == "hung":
            waiting.append(member)
            released.wait()
        return pages.get(member, seconds)

    def version():
        make_due()
        scraper.tick()
        return MetricScrape.objects.get(pk=cluster.pk).version

    monkeypatch.setattr(FakeConnection, "metrics", get)
    scraper = Scraper()
    scraper.tick_seconds = 0.05
    try:
        until(lambda: version() and len(waiting) == 4)
        before = version()
        until(lambda: version() > before + 1)
        assert (list(recent_metrics()), len(waiting)) == ([cluster.pk], 4)
    finally:
        released.set()
        assert scraper.finish(TIMEOUT_SECONDS)


def test_only_the_latest_former_members_keep_their_history(cluster, pages, monkeypatch):
    monkeypatch.setattr(results, "MAX_FORMER_MEMBERS", 2)
    for number in range(5):
        pages.values[f"new{number}"] = pages.values["etcd3"]
        Member.objects.filter(ordinal=2).update(name=f"new{number}")
        found = scrape(cluster)
    assert list(found.members) == ["etcd1", "etcd2", "new4"]
    names = set(MetricChunk.objects.values_list("member_name", flat=True))
    assert names == {"etcd1", "etcd2", "new2", "new3", "new4"}


def test_a_rate_is_not_computed_across_a_clock_jump(cluster, pages):
    scraper = Scraper()
    scrape(cluster, scraper)
    now = time.monotonic()  # as if the clock had been an hour behind until now
    scraper._clock = ScrapeClock()
    scraper._clock.observe(time.time() - 3600, now, now)
    pages.values["etcd1"]["requests"] = 100
    assert scrape(cluster, scraper).members["etcd1"].requests_per_second is None
    assert scrape(cluster, scraper).members["etcd1"].requests_per_second == 0


def test_after_a_step_back_the_repeated_times_are_not_trusted():
    watch = ScrapeClock()
    watch.observe(1000, 10, 10.1)
    watch.observe(1030, 37, 44)  # a slow query
    watch.observe(1060, 70, 70.1)
    assert not watch.may_precede_jump(1000)
    watch.observe(1070, 100, 100.1)
    assert [watch.may_precede_jump(at) for at in (1060, 1085, 1095)] == [1, 1, 0]


def test_a_new_worker_postpones_the_scrapes_of_a_large_fleet(cluster, monkeypatch):
    monkeypatch.setattr(claims, "enroll", lambda: claims.Fleet(1000, 3000))
    claimed = []
    monkeypatch.setattr(claims, "claim_due", lambda *_: claimed.append(1) or [])
    scraper = Scraper()
    scraper.tick()
    assert (scraper.schedule.start_delay, claimed) == (45, [])
    monkeypatch.setattr(Schedule, "start_delay", 0)
    scraper.tick()
    assert claimed == [1]


def test_scrapes_of_many_members_slow_down_while_health_checks_are_behind(cluster):
    scraper = Scraper()
    scraper._update_schedule(3000)
    assert scraper.schedule.interval == 120
    Cluster.objects.update(next_check_at=Now() - timedelta(seconds=10))
    scraper._update_schedule(3000)
    assert scraper.schedule.interval == 300
    scraper._update_schedule(30)
    assert scraper.schedule.interval == 30


def test_history_expires(cluster):
    now = time.time()
    for days in (40, 3, 0.5, 0):
        store_history(cluster, "etcd1", now - days * 86_400, now - days * 86_400)
    history.delete_expired(now)
    rows = MetricChunk.objects.values_list("every", "start")
    oldest = {every: now - start for every, start in rows.order_by("-start")}
    assert oldest[30] < 3600
    assert 0.5 <= oldest[300] / 86_400 < 1
    assert 3 <= oldest[3600] / 86_400 < 6


def test_metrics_are_deleted_with_their_cluster(cluster, pages, delete, finish):
    scrape(cluster)
    store_history(cluster, "etcd1", time.time() - 60, time.time())
    assert finish(delete()).state == "succeeded"
    assert not MetricScrape.objects.exists()
    assert not MetricChunk.objects.exists()

    # What a worker wrote while the cluster was being deleted
    MetricScrape.objects.create(cluster_id=cluster.pk)
    store_history(cluster, "etcd1", time.time() - 60, time.time())
    history.delete_expired(time.time())
    assert not MetricScrape.objects.exists()
    assert not MetricChunk.objects.exists()


def test_a_new_cluster_is_due_within_the_same_second(cluster):
    claims.enroll()
    now = timezone.now().replace(microsecond=0)
    assert [row.pk for row in claims.claim_due(1, 30, now)] == [cluster.pk]
