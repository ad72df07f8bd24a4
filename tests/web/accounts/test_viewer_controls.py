"""Pages show a viewer no button or link that would be rejected."""

import pytest

from clusters.actions.accounts.users import set_viewer
from clusters.models import Restriction
from tests.web.conftest import Visitor
from tests.web.test_markup import store_samples

# Personal settings and display options; the role matrix allows each for viewers.
VIEWER_POST_PREFIXES = ("/i18n/", "/theme/", "/accounts/", "/account/")


@pytest.fixture
def viewer(ann):
    set_viewer(ann, viewer=True)
    return Visitor(ann)


def change_requests_on(page, address=""):
    """Yield (method, path, data) for each button and link that requests a change."""
    for form in page.root.all("form", method="post"):
        yield from _form_requests(form)
    for link in page.root.all("a"):
        if link.get("href").endswith("/delete/") and link["href"] != address:
            yield "get", link["href"], {}


def _form_requests(form):
    action = form.get("action")
    if action.startswith(VIEWER_POST_PREFIXES):
        return
    for button in form.all("button") + form.all("input", type="submit"):
        sent = {field["name"]: field.get("value") for field in form.all("input")}
        if button.get("type") != "button":
            sent[button.get("name")] = button.get("value")
            yield "post", action, {name: sent[name] for name in sent if name}


def test_viewer_sees_no_forbidden_controls(viewer):
    refused = []
    for address in store_samples():
        for method, path, sent in change_requests_on(viewer.get(address), address):
            response = getattr(viewer.client, method)(path or address, sent)
            if response.status_code == 403:
                refused.append((address, path, sent.get("intent", "")))
    assert not sorted(refused), "\n".join(map(str, refused))


def test_operator_sees_the_change_controls(visitor):
    addresses = store_samples()
    assert not Restriction.objects.exists()
    ways = {
        way[1]
        for address in addresses
        for way in change_requests_on(visitor.get(address))
    }
    assert {"/clusters/demo/delete/", "/stores/etcd-discovery/token/"} <= ways
