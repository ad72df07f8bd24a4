"""The page of a create that failed on its discovery token."""

import pytest

from clusters.core.request import DiscoveryRequest
from tests.support import builders


def fail(code, token):
    request = builders.request(
        bootstrap="discovery_v3", discovery=DiscoveryRequest(store="s", token=token)
    )
    operation = builders.operation_row("demo", request=request.as_json())
    return f"/operations/{builders.end(operation, 'rejected', code=code).pk}/"


def test_a_spent_token_leads_to_a_form_without_it(visitor, docker):
    page = visitor.get(fail("token_used", "spent-token"))
    assert "/retry/" not in page.html
    (link,) = (a for a in page.root.all("a") if a.text == "Use a new token…")
    assert "primary" in link["class"]
    form = visitor.get(link["href"])
    assert form.answers["bootstrap"] == ["discovery_v3"]
    assert "spent-token" not in form.html


@pytest.mark.parametrize(("code", "token"), [("token_used", ""), ("disk_full", "mine")])
def test_a_retry_that_can_work_is_offered(visitor, docker, code, token):
    assert "/retry/" in visitor.get(fail(code, token)).html
