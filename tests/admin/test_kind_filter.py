"""The admin site's filters by the kind of host."""

import pytest


@pytest.mark.parametrize("model", ["host", "cluster"])
def test_the_simulated_kind_is_not_offered(root, idle, model):
    idle()
    page = root.get(f"/admin/clusters/{model}/").html
    assert "kind__exact=docker" in page
    assert "kind__exact=memory" not in page
