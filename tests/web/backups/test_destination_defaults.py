"""A destination is encrypted unless the user declines, in every interface."""

import pytest

from clusters.management import destinations, prompts
from clusters.management.commands import add_destination
from clusters.models import Destination
from tests.management.conftest import _in_english, manage  # noqa: F401 (fixtures)
from tests.support.backups.new_destinations import pass_destination_tests

# ruff: noqa: F811 (imported fixtures)
pytestmark = pytest.mark.guarantee

NAS = {"name": "nas", "address": "/mnt/nas"}


@pytest.fixture(autouse=True)
def _no_worker(monkeypatch, db):
    monkeypatch.setattr(destinations, "SYNC_TIMEOUT_SECONDS", 0.0)
    pass_destination_tests(monkeypatch)


def post(client, **values):
    return client.post("/api/v1/destinations/", NAS | values, "application/json")


def test_a_missing_passphrase_is_refused(admin_client, manage):
    page = admin_client.post("/destinations/new/", NAS)
    answer, done = post(admin_client), manage("add_destination", *NAS.values())

    assert list(page.context["form"].errors) == ["passphrase"]
    assert (answer.status_code, answer.json()["code"]) == (400, "passphrase_required")
    assert (done.code, "--no-encryption" in done.err) == (2, True)
    assert not Destination.objects.exists()


def test_declining_excludes_a_passphrase(admin_client):
    both = post(admin_client, encryption=False, passphrase="correct horse")

    assert both.json()["code"] == "passphrase_unused"
    assert post(admin_client, encryption=False).json()["is_encrypted"] is False


@pytest.mark.parametrize(
    ("typed", "saved"),
    [
        (["a long one"] * 2, ["a long one"]),
        (["a long one", "a wrong one"], []),
        ([""], []),
    ],
)
def test_a_terminal_asks_for_the_passphrase_twice(manage, monkeypatch, typed, saved):
    answers = iter(typed)
    monkeypatch.setattr(add_destination, "is_interactive", lambda _: True)
    monkeypatch.setattr(prompts, "read_hidden", lambda _: next(answers))

    done = manage("add_destination", *NAS.values())

    assert done.code == (0 if saved else 2)
    assert [one.secrets.passphrase for one in Destination.objects.all()] == saved
