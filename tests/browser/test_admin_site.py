"""The layout of the admin site."""

from clusters.core.plan import StepKind
from clusters.core.text import say
from clusters.models import StepRecord
from tests.support import builders
from tests.web.test_cluster_tabs import cluster

__all__ = ["cluster"]

COUNT_LINES = """cell => {
    const range = document.createRange();
    range.selectNodeContents(cell.querySelector("p") ?? cell);
    const boxes = [...range.getClientRects()].filter(box => box.width);
    return new Set(boxes.map(box => Math.round(box.top))).size;
}"""


def test_chinese_steps_scroll_on_a_phone(tab_with, ann, cluster):
    ann.is_staff = ann.is_superuser = True
    ann.save()
    operation = builders.operation_row(cluster.name, "snapshot")
    StepRecord.objects.create(
        operation=operation,
        seq=0,
        kind=StepKind.TAKE_SNAPSHOT,
        target=cluster.name,
        cause=say("backing up the cluster's data").as_json(),
    )
    tab = tab_with(locale="zh-CN", viewport={"width": 375, "height": 800})
    page = tab.page
    page.goto(f"{tab.web.url}/admin/clusters/operation/{operation.pk}/change/")

    for cell in ("th.column-attempts", "tr.has_original td.field-why"):
        assert page.locator(cell).evaluate(COUNT_LINES) == 1
    assert page.locator(".scrolls").evaluate("box => box.scrollWidth > box.clientWidth")
    assert page.evaluate("document.documentElement.scrollWidth") <= 375
