"""Error pages use the normal layout and give advice."""

import pytest
from django.core.exceptions import PermissionDenied, SuspiciousOperation
from django.test import Client
from django.urls import path

from etcdpanel import urls as whole
from tests.web.conftest import Page


def broken(request):
    raise ZeroDivisionError


def forbidden(request):
    raise PermissionDenied


def suspicious(request):
    raise SuspiciousOperation


class FailingUrlConf:
    """The panel's URLconf plus views that always fail."""

    urlpatterns = (
        path("broken/", broken),
        path("forbidden/", forbidden),
        path("suspicious/", suspicious),
        *whole.urlpatterns,
    )


@pytest.mark.parametrize(
    ("address", "status", "words"),
    [
        ("/broken/", 500, "This is a bug in the panel"),
        ("/forbidden/", 403, "Your account is not allowed to do this."),
        ("/suspicious/", 400, "Bad request"),
        ("/nothing/here/", 404, "Page not found"),
    ],
)
def test_error_page_has_a_message_and_a_link_home(
    visitor, settings, address, status, words
):
    settings.ROOT_URLCONF = FailingUrlConf
    visitor.client.raise_request_exception = False
    page = visitor.get(address)
    assert page.status == status
    assert words in page.text
    assert page.root.all("a", href="/")
    assert "Traceback" not in page.text


def test_missing_csrf_token_gives_a_readable_error(ann):
    client = Client(enforce_csrf_checks=True)
    client.force_login(ann)
    page = Page(client.post("/clusters/new/", {"name": "demo"}))
    assert page.status == 403
    assert "The form has expired" in page.text


def test_every_form_has_a_csrf_token(visitor, docker):
    for address in ("/", "/clusters/new/", "/hosts/"):
        for form in visitor.get(address).root.all("form", method="post"):
            assert form.all("input", name="csrfmiddlewaretoken"), form["action"]
