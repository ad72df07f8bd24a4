"""A restore, an undo and a recovery warn about the users of their snapshot."""

from datetime import timedelta

import pytest
from django.utils import timezone

from clusters.core.auth.calls import AuthCall, Method
from clusters.core.auth.descriptions import describe_call
from clusters.core.auth.state import AuthState
from clusters.core.backups.manifest import snapshot_file_path
from clusters.etcd_files.snapshot_users import read_auth_state
from clusters.models import AuthEvent, AuthObservation, Cluster, Observation
from clusters.queries.backups.recovery_preview import preview_recovery
from clusters.queries.backups.restore_validation import in_place_problems
from clusters.queries.backups.undo import undo_problems
from tests.support import builders
from tests.support.backups.stored_snapshots import store_snapshot
from tests.support.etcd_files.samples import database

pytestmark = pytest.mark.quick

NOW = AuthState(enabled=True, users={"root": ("root",), "new": ("root",)})


@pytest.fixture
def shop(db):
    row = builders.cluster_row("shop")
    for member in row.members.all():
        Observation.keep("lost", {}, member=member)
    state, now = NOW.as_json(), timezone.now()
    AuthObservation.objects.create(cluster=row, state=state, seen_at=now)
    Observation.keep("healthy", {"authentication": True}, cluster=row)
    return row


@pytest.fixture
def snapshot(shop, settings, tmp_path):
    settings.PANEL_HOME = tmp_path
    known = {"cluster_uuid": str(shop.pk), "etcd_version": shop.version}
    return store_snapshot(tmp_path, database("3.6-login"), authentication=True, **known)


def warnings(problems):
    about_users = (p for p in problems if p.code.startswith(("users_", "enables_")))
    return {
        p.code: p.text.params.get("names") for p in about_users if p.needs_acceptance
    }


def test_the_users_are_read_from_the_file(snapshot, tmp_path):
    found = read_auth_state(tmp_path / snapshot_file_path(snapshot.key))

    assert (found.enabled, found.users) == (True, {"root": ("root",)})


def test_each_way_to_restore_lists_the_users(shop, snapshot):
    since = timezone.now().isoformat()
    earlier = {
        "spec": shop.to_spec().as_json(),
        "since": since,
        "snapshot": snapshot.key,
    }
    Cluster.objects.update(earlier=earlier)

    for problems in (
        in_place_problems(shop, snapshot),
        undo_problems("shop"),
        preview_recovery("shop").problems,
    ):
        assert warnings(problems)["users_lose_access"] == "new"
        assert "users_return" not in warnings(problems)


def test_users_that_were_read_before_the_snapshot_are_not_compared(shop, snapshot):
    seen_at = snapshot.taken_at - timedelta(minutes=1)
    AuthObservation.objects.update(state=AuthState().as_json(), seen_at=seen_at)

    assert list(warnings(in_place_problems(shop, snapshot))) == ["users_not_compared"]


def test_a_comparison_with_users_that_cannot_be_read_now_gives_their_age(
    shop, snapshot
):
    AuthObservation.objects.update(seen_at=snapshot.taken_at + timedelta(minutes=1))

    (warning,) = in_place_problems(shop, snapshot)

    assert "new. This is as of 2026-12-18 14:01:00 UTC" in str(warning.text)


def test_a_password_that_was_changed_since_is_listed(shop, snapshot):
    call = AuthCall(Method.CHANGE_PASSWORD, "root", password="x")
    text = AuthEvent.describe(call) | {"text": "Any wording"}
    shop.auth_events.create(text=text, at=snapshot.taken_at + timedelta(minutes=1))

    assert warnings(in_place_problems(shop, snapshot)) == {
        "users_lose_access": "root, new",
        "users_return": "root",
    }


@pytest.mark.parametrize(("milliseconds", "is_listed"), [(200, False), (800, True)])
def test_a_password_change_is_ordered_within_the_snapshots_second(
    shop, snapshot, milliseconds, is_listed
):
    requested = snapshot.taken_at + timedelta(milliseconds=500)
    operation = builders.operation_row(
        "shop", "snapshot", "succeeded", created_at=requested
    )
    snapshot.manifest["operation"] = str(operation.pk)
    text = describe_call(AuthCall(Method.CHANGE_PASSWORD, "root", password="x"))
    changed = snapshot.taken_at + timedelta(milliseconds=milliseconds)
    shop.auth_events.create(text=text.as_json(), at=changed)

    assert ("users_return" in warnings(in_place_problems(shop, snapshot))) == is_listed


def test_turning_authentication_on_is_named(shop, snapshot):
    Observation.keep("healthy", {"authentication": False}, cluster=shop)

    found = in_place_problems(Cluster.objects.get(), snapshot)

    assert list(warnings(found)) == ["enables_authentication"]


@pytest.mark.parametrize("content", [None, b"", b"no database"])
def test_an_unreadable_file_is_not_passed_over(shop, snapshot, tmp_path, content):
    file = tmp_path / snapshot_file_path(snapshot.key)
    file.unlink()
    if content is not None:
        file.write_bytes(content)

    assert list(warnings(in_place_problems(shop, snapshot))) == ["users_not_compared"]
