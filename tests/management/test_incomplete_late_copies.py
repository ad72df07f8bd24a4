"""A copy of late writes that leaves keys on the source is no success anywhere."""

import pytest

from clusters.actions.migration import late_writes
from clusters.core.migration.late_writes import HandledWrite
from clusters.core.migration.results import CopyOutcome
from tests.routes import given
from tests.support import builders
from tests.support.external.stored_migrations import store_migration

COPY = ("copy_late_writes", "a")


@pytest.fixture
def write_late(db, monkeypatch):
    """Return a function that stores late writes, each named after its outcome."""

    def answer(_cluster, _kind, _type, *, writes, **_):
        return tuple(HandledWrite(write=w, outcome=CopyOutcome(w.key)) for w in writes)

    def store(*outcomes):
        numbered = enumerate(outcomes, start=8)
        late = {key: {"revision": n, "is_delete": False} for n, key in numbered}
        store_migration("external", "a", late_writes=late, checked_revision=9)

    given.external({})
    builders.record_observations(builders.cluster_row("a"))
    given.answer_for_the_worker(monkeypatch)
    monkeypatch.setattr(late_writes, "request_once", answer)
    return store


@pytest.mark.parametrize(
    "skipped", ["changed_on_target", "too_large", "transaction_skipped"]
)
def test_a_copy_fails_for_as_long_as_a_key_is_skipped(write_late, manage, skipped):
    write_late("put", skipped)
    preview = manage(*COPY, "--dry-run", "--json")
    assert (preview.code, preview.json()["uncopied"]) == (0, 1)

    first, again = manage(*COPY, "--json"), manage(*COPY)

    assert (first.code, first.json()["code"]) == (1, "keys_skipped")
    assert {each["outcome"] for each in first.json()["keys"]} == {"put", skipped}
    assert (again.code, "1 key is still only on the source" in again.err) == (1, True)


def test_a_key_whose_lease_has_expired_is_not_missed(write_late, manage):
    write_late("equal", "lease_missing")
    assert [manage(*COPY).code for _ in range(2)] == [0, 0]


def test_a_write_after_the_given_revision_is_still_to_be_copied(write_late, manage):
    write_late("put", "delete")
    assert manage(*COPY, "--revision", "8").code == 1
    assert manage(*COPY).code == 0


def test_rest_and_the_page_say_that_it_is_incomplete(write_late, admin_client):
    write_late("put", "changed_on_target")
    path, body = "/clusters/external/migration/", {"revision": 9}

    answer = admin_client.post(f"/api/v1{path}late-writes/", body, "application/json")
    page = admin_client.post(f"{path}copy-writes/", body, follow=True)

    assert (answer.status_code, answer.json()["code"]) == (409, "keys_skipped")
    assert {"key": "put", "outcome": "put"} in answer.json()["keys"]
    assert "The copy is incomplete." in page.text
