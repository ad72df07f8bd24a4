"""Pages lead from a shortage of space to its cause, and say when it has ended."""

import pytest

from clusters.core.health.issue import HealthIssue, IssueCode
from clusters.core.text import say
from tests.actions.alerts.test_analyses import MB, NEARLY_FULL, explained, nearly_full
from tests.alert_evaluation import Evaluations, check

pytestmark = pytest.mark.django_db


def test_a_recovering_alert_says_that_its_report_is_past(monkeypatch, visitor):
    alerts, cluster = Evaluations(monkeypatch), nearly_full()
    alerts.lasting(60)
    assert "Next step" in visitor.get("/alerts/").root.id("alert-list").text
    check(cluster, space=NEARLY_FULL | {"size": 100 * MB, "in_use": 100 * MB})
    alerts.after(1)
    text = visitor.get("/alerts/").root.id("alert-list").text
    assert "This has ended. The last report was: The database is nearly" in text
    assert "Next step" not in text


def test_the_banner_has_the_cause_and_one_button(visitor):
    cluster = nearly_full()
    near = HealthIssue(
        code=IssueCode.QUOTA_NEAR,
        what=say("Nearly full."),
        commands=("etcdctl compact 1", "etcdctl defrag"),
    )
    check(cluster, issues=[near], space=NEARLY_FULL)
    explained(cluster)
    banner = visitor.get("/clusters/a/").root.id("banner")
    assert "It is one key." in banner.text
    assert [each.text for each in banner.all(cls="primary")] == [
        "Fix the space shortage…"
    ]
