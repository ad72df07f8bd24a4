"""How each kind of host reports removed, emptied or unreadable member data."""

import os
import shutil
import tempfile
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from clusters.drivers.process import ProcessDriver
from tests.drivers.conftest import docker_host
from tests.drivers.sites import Site, build_cluster_spec

VOLUME = "a-etcd1-data"
NOBODY = 65_534


@contextmanager
def unprivileged_user():
    """Drop root privileges, since root can read everything."""
    user = os.geteuid()
    if user == 0:
        os.seteuid(NOBODY)
    try:
        yield
    finally:
        os.seteuid(user)


@pytest.fixture
def home():
    """Yield a world-accessible folder; pytest's folders are private to its user."""
    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o777)
        yield Path(folder)


@pytest.fixture
def written(home):
    """Yield a process driver and the volume folder of a member that has run."""
    with unprivileged_user():
        driver = ProcessDriver(home / "host")
        driver.create_volume(VOLUME, {"whose": "ours"})
        folder = home / "host/volumes" / VOLUME
        (folder / "data/member/wal").mkdir(parents=True)
        (folder / "data/member/wal/0000000000000000-0000000000000000.wal").touch()
        assert driver.find_volume(VOLUME).holds_data
        yield driver, folder


def test_removed_data_folder_is_not_found(written):
    driver, folder = written
    shutil.rmtree(folder)
    assert driver.find_volume(VOLUME) is None


@pytest.mark.parametrize("inside", ["data", "data/member", "data/member/wal"])
def test_a_folder_that_was_emptied_holds_no_data(written, inside):
    driver, folder = written
    shutil.rmtree(folder / inside)
    seen = driver.find_volume(VOLUME)
    assert (seen.holds_data, str(seen.read_error)) == (False, "")
    assert seen.labels == {"whose": "ours"}


@pytest.mark.parametrize("inside", [".", "data", "data/member", "data/member/wal"])
def test_unreadable_folder_is_not_reported_as_missing(written, inside):
    driver, folder = written
    mode = (folder / inside).stat().st_mode
    (folder / inside).chmod(0)
    seen = driver.find_volume(VOLUME)
    (folder / inside).chmod(mode)
    assert seen.holds_data is None
    assert "cannot be read" in str(seen.read_error)
    assert "Permission denied" in str(seen.read_error)
    assert f"chown -R {'nobody' if os.getuid() == 0 else ''}" in str(seen.advice)
    assert str(folder) in str(seen.advice)


@pytest.fixture(params=["old", "new"])
def contained(request):
    """Yield a site, its member's container ID and the folder of its volume."""
    with ExitStack() as stack:
        host_setup = docker_host(request.param, stack)
        site = Site(host_setup, build_cluster_spec(host_setup, 1), host_setup.open())
        site.make_network()
        (member,) = site.spec.members
        known = site.make(member)
        with site.driver._engine.use_client() as client:
            volume = client.inspect_volume(site.spec.volume(member))
        yield site, known, Path(volume["Mountpoint"])
        site.clear()


@pytest.mark.real
def test_emptied_or_removed_docker_volume_holds_no_data(contained):
    site, known, folder = contained
    assert not site.driver.holds_data(known)
    (folder / "member/wal").mkdir(parents=True)
    assert site.driver.holds_data(known)
    # The state left by an etcd that started without data and exited.
    (folder / "member/wal").rmdir()
    assert not site.driver.holds_data(known)
    shutil.rmtree(folder.parent)
    assert not site.driver.holds_data(known)
