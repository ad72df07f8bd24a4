"""The engine at an address may be another one than before: then nothing is done."""

from contextlib import contextmanager

import pytest

from clusters.core.errors import Unavailable
from clusters.drivers.docker import DockerDriver, connection
from tests.drivers.docker_fronts import front
from tests.offline import REPOSITORY
from tests.parts import engine
from tests.up.panels import NEVER


def identity_of(which):
    driver = DockerDriver(engine(which), repository=REPOSITORY)
    try:
        return driver.facts().engine_id
    finally:
        driver.close()


@contextmanager
def meant_for(which, url):
    driver = DockerDriver(url, identity=identity_of(which), repository=REPOSITORY)
    try:
        yield driver
    finally:
        driver.close()


def test_two_engines_have_two_identities():
    assert identity_of("old")
    assert identity_of("old") != identity_of("new")


def test_the_engine_that_is_meant_is_spoken_to():
    with meant_for("old", engine("old")) as driver:
        assert driver.facts().usable
        assert driver.find_volume("etcdpanel-none") is None


def test_another_engine_is_told_and_nothing_is_asked_of_it():
    with meant_for("new", engine("old")) as driver:
        facts = driver.facts()
        assert (facts.usable, facts.code) == (False, "engine_changed")
        assert "is not the same as before" in str(facts.reason)
        assert "The panel changes nothing there." in str(facts.cure)
        for verb in (driver.find_volume, driver.remove_volume, driver.find_instance):
            with pytest.raises(Unavailable) as refused:
                verb("etcdpanel-none")
            assert refused.value.code == "engine_changed"


def test_an_engine_that_takes_anothers_place_is_noticed_before_the_next_call(tmp_path):
    path = tmp_path / "docker.sock"
    with meant_for("old", f"unix://{path}") as driver:
        with front(path, engine("old")):
            assert driver.find_volume("etcdpanel-none") is None
        path.unlink()
        with front(path, engine("new")):
            NEVER.wait(connection._VERIFY_INTERVAL)
            for _ in range(3):
                with pytest.raises(Unavailable) as refused:
                    driver.create_volume("etcdpanel-none", {})
                assert refused.value.code == "engine_changed"
        path.unlink()
        with front(path, engine("old")):
            assert driver.find_volume("etcdpanel-none") is None
            driver.close()


def test_an_engine_that_was_upgraded_is_spoken_to_as_if_nothing_was(tmp_path):
    """The other engine stands for the same one with another version of the API."""
    path = tmp_path / "docker.sock"
    with meant_for("new", f"unix://{path}") as driver:
        with front(path, engine("new")):
            assert driver.find_volume("etcdpanel-none") is None
        path.unlink()
        with front(path, engine("old")):
            driver._engine._identity = identity_of("old")
            NEVER.wait(connection._VERIFY_INTERVAL)
            assert driver.find_volume("etcdpanel-none") is None
            assert driver.facts().engine.endswith("API 1.41")
            driver.close()


def test_an_older_engine_in_anothers_place_is_another_engine(tmp_path):
    path = tmp_path / "docker.sock"
    with meant_for("new", f"unix://{path}") as driver:
        with front(path, engine("new")):
            assert driver.find_volume("etcdpanel-none") is None
        path.unlink()
        with front(path, engine("old")):
            NEVER.wait(connection._VERIFY_INTERVAL)
            for _ in range(2):
                with pytest.raises(Unavailable) as refused:
                    driver.create_volume("etcdpanel-none", {})
                assert refused.value.code == "engine_changed"
