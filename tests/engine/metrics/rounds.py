"""Drive a scraper one round at a time, and read what it stored."""

from datetime import timedelta

from django.db.models.functions import Now
from django.utils import timezone

from clusters.engine.metrics.scraper import Scraper
from clusters.models import MetricScrape
from clusters.queries.metrics.history import metric_history
from clusters.queries.metrics.recent import recent_metrics
from tests.up.panels import TIMEOUT_SECONDS


def make_due():
    MetricScrape.objects.update(next_scrape_at=Now() - timedelta(seconds=1))


def scrape(cluster, scraper=None):
    """Scrape the clusters, by default as a new worker; return this one's metrics."""
    scraper = scraper or Scraper()
    make_due()
    scraper.tick()
    assert scraper.finish(TIMEOUT_SECONDS)
    return recent_metrics()[cluster.pk]


def stored(cluster, member, series, days=1 / 24):
    """Return the values of one series in the history, without the gaps."""
    now = timezone.now()
    history = metric_history(cluster, now - timedelta(days=days), now)
    return [value for value in history.members[member][series] if value is not None]
