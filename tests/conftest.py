"""What every test may rely on."""

import gc

import pytest
from django.contrib import admin
from django.contrib.auth import get_user_model
from django.utils import translation
from hypothesis import settings as hypothesis_settings

from tests import builders

pytest_plugins = ("tests.sampling", "tests.quarantine", "tests.database")

# Some tests are made of what the admin site has, which comes with the URLs elsewhere.
admin.autodiscover()

# Nothing is written beside the code, and a busy machine is no failure. One commit
# always gets the same examples.
hypothesis_settings.register_profile(
    "etcdpanel",
    database=None,
    deadline=None,
    max_examples=30,
    print_blob=True,
    derandomize=True,
)
hypothesis_settings.load_profile("etcdpanel")


def pytest_collection_finish():
    """What was imported stays: the collector need not walk it again and again, which
    costs an eighth of the processor time of all tests."""
    gc.collect()
    gc.freeze()
    gc.set_threshold(50_000, 20, 50)


@pytest.fixture(autouse=True)
def _read_in_english():
    """A test that changes the language changes it for itself only."""
    with translation.override("en"):
        yield


@pytest.fixture
def ann(db):
    return get_user_model().objects.create_user("ann")


@pytest.fixture
def bob(db):
    return get_user_model().objects.create_user("bob")


@pytest.fixture
def docker(db):
    """An engine of this machine that was looked at and can be used."""
    return builders.host_row()


@pytest.fixture
def local(db):
    """Processes of this machine."""
    return builders.host_row("local", "process")
