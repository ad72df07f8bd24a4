"""Python code written against an earlier release still imports and calls the app."""

import pytest

from clusters import actions
from clusters.core import errors
from etcdpanel.celery import app
from tests.promises.classes import attributes, resolve
from tests.promises.exports import exports, find_breaking_changes, parameters
from tests.promises.intended import unintended
from tests.promises.stored import read_recording, recordings

# A broker may still hold messages with these names after an upgrade.
TASK_NAMES = {
    f"clusters.tasks.{name}"
    for name in (
        *("run_operation", "run_check", "sweep", "settle_token", "settle_login"),
        *("watch_hosts", "watch_clusters", "watch_cluster", "watch_store"),
        *("watch_snapshots", "visit_place"),
    )
}
ERRORS = (
    *("PanelError", "SpecError", "ConflictError", "NotFoundError"),
    *("IdempotencyError", "LimitError", "BackendError", "Unavailable"),
)


@pytest.mark.parametrize("name", ERRORS)
def test_actions_export_the_errors_that_callers_catch(name):
    assert getattr(actions, name) is getattr(errors, name)
    assert issubclass(getattr(actions, name), actions.PanelError)


@pytest.mark.parametrize("recording", recordings("exports"))
def test_exports_have_no_breaking_changes(recording):
    assert unintended(find_breaking_changes(read_recording(recording), exports())) == []


@pytest.mark.parametrize("recording", recordings("classes"))
def test_argument_and_result_classes_keep_their_import_path_and_attributes(recording):
    broken = [
        f"{path}.{change}"
        for path, recorded in read_recording(recording).items()
        for change in find_breaking_changes(recorded, attributes(resolve(path)))
    ]
    assert unintended(broken) == []


def test_celery_tasks_keep_their_names():
    app.loader.import_default_modules()
    assert app.tasks.keys() >= TASK_NAMES


OLD = {"f": parameters(lambda a, b=1, *, c=2: None)}


@pytest.mark.parametrize(
    ("function", "broken"),
    [
        (lambda a=0, b=1, c=2, d=3: None, []),
        (lambda a, b=1: None, ["f c: gone"]),
        (lambda a, c=2, b=1: None, ["f b: moved"]),
        (lambda a, b, *, c=2, d: None, ["f b: needed now", "f d: needed now"]),
    ],
)
def test_only_changes_that_break_a_call_are_reported(function, broken):
    assert find_breaking_changes(OLD, {"f": parameters(function)}) == broken


def test_a_removed_name_is_reported():
    assert find_breaking_changes(OLD, {}) == ["f: gone"]
