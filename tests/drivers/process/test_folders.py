"""Folders of a process host: changes are atomic and stay inside its root."""

import os
import shutil
from pathlib import Path

import pytest

from clusters.core.errors import BackendError
from clusters.core.observed import RunState
from clusters.drivers.base import networks_of, restarts_of, services_of
from clusters.drivers.process import ProcessDriver

LABELS = {"io.etcdpanel.installation": "here", "io.etcdpanel.cluster": "c1"}


@pytest.fixture
def driver(tmp_path):
    return ProcessDriver(tmp_path / "host")


@pytest.fixture
def root(tmp_path):
    return tmp_path / "host"


def names_in(folder):
    return [path.name for path in folder.iterdir()]


def get_error_code(call, *args):
    with pytest.raises(BackendError) as refusal:
        call(*args)
    assert str(refusal.value.text)
    return refusal.value.code


@pytest.mark.parametrize(
    "name",
    ["../c1-data", "/etc", "a/b", "", ".", ".a", "-a", "a" * 101, "a\0b", "a\nb"],
)
def test_invalid_folder_name_is_rejected_by_every_method(driver, root, name):
    assert get_error_code(driver.find_volume, name) == "name_invalid"
    assert get_error_code(driver.find_instance, name) == "name_invalid"
    assert get_error_code(driver.create_volume, name, LABELS) == "name_invalid"
    assert get_error_code(driver.remove_volume, name) == "name_invalid"
    assert get_error_code(driver.data_dir, name) == "name_invalid"
    assert get_error_code(driver.log_tail, name, 1) == "name_invalid"
    assert not root.exists()


def test_volume_is_private_with_labels_beside_the_data(driver, root):
    driver.create_volume("c1-etcd1-data", LABELS)
    folder = root / "volumes/c1-etcd1-data"
    assert sorted(names_in(folder)) == ["data", "volume.json"]
    assert folder.stat().st_mode & 0o077 == 0
    assert driver.data_dir("c1-etcd1-data") == str(folder / "data")
    assert names_in(root / "volumes") == ["c1-etcd1-data"]


def test_queries_create_no_files(driver, root):
    driver.facts()
    driver.find_all("here")
    driver.find_volume("c1-etcd1-data")
    driver.find_instance("c1-etcd1")
    driver.busy_ports("127.0.0.1", [23791])
    driver.log_tail("c1-etcd1", 5)
    assert not root.exists()


def test_symlinked_volume_is_foreign_and_its_target_is_kept(driver, root, tmp_path):
    outside = tmp_path / "precious"
    (outside / "data").mkdir(parents=True)
    (outside / "volume.json").write_text('{"labels": {"whose": "mine"}}')
    (root / "volumes").mkdir(parents=True)
    (root / "volumes/c1-etcd1-data").symlink_to(outside)
    seen = driver.find_volume("c1-etcd1-data")
    assert seen is not None
    assert seen.labels == {}
    assert get_error_code(driver.create_volume, "c1-etcd1-data", LABELS) == "name_taken"
    assert get_error_code(driver.remove_volume, "c1-etcd1-data") == "foreign_object"
    assert (outside / "data").is_dir()


def test_a_link_inside_the_data_is_removed_and_not_followed(driver, root, tmp_path):
    outside = tmp_path / "precious"
    outside.mkdir()
    (outside / "file").write_text("kept")
    driver.create_volume("c1-etcd1-data", LABELS)
    (root / "volumes/c1-etcd1-data/data/member").symlink_to(outside)
    driver.remove_volume("c1-etcd1-data")
    assert names_in(root / "volumes") == []
    assert (outside / "file").read_text() == "kept"


def test_foreign_folder_is_reported_without_labels(driver, root):
    (root / "volumes/c1-etcd1-data/member").mkdir(parents=True)
    (root / "instances/c1-etcd1").mkdir(parents=True)
    assert driver.find_volume("c1-etcd1-data").labels == {}
    instance = driver.find_instance("c1-etcd1")
    assert (instance.id, instance.labels) == ("", {})
    assert instance.state == RunState.CREATED
    assert driver.find_all("here") == ()
    assert get_error_code(driver.create_volume, "c1-etcd1-data", LABELS) == "name_taken"
    driver.remove_instance("")
    assert (root / "instances/c1-etcd1").is_dir()


def test_file_with_a_volume_name_blocks_creation(driver, root):
    (root / "volumes").mkdir(parents=True)
    (root / "volumes/c1-etcd1-data").write_text("precious")
    assert driver.find_volume("c1-etcd1-data").labels == {}
    assert get_error_code(driver.create_volume, "c1-etcd1-data", LABELS) == "name_taken"


def test_truncated_metadata_makes_a_volume_foreign(driver, root):
    driver.create_volume("c1-etcd1-data", LABELS)
    (root / "volumes/c1-etcd1-data/volume.json").write_text('{"labels": {"io.')
    assert driver.find_volume("c1-etcd1-data").labels == {}


def test_interrupted_removal_is_finished_by_the_next(driver, root):
    driver.create_volume("c1-etcd1-data", LABELS)
    volumes = root / "volumes"
    (volumes / "c1-etcd1-data").rename(volumes / ".gone-c1-etcd1-data")
    assert driver.find_volume("c1-etcd1-data") is None
    driver.remove_volume("c1-etcd1-data")
    assert names_in(volumes) == []


def test_stale_staging_folders_are_removed(driver, root):
    driver.create_volume("c1-etcd1-data", LABELS)
    for name, age in ((".new-old", 3 * 24 * 3600), (".new-fresh", 3600)):
        draft = root / "volumes" / name
        draft.mkdir()
        changed = draft.stat().st_mtime - age
        os.utime(draft, (changed, changed))
    driver.create_volume("c1-etcd2-data", LABELS)
    assert not (root / "volumes/.new-old").exists()
    assert (root / "volumes/.new-fresh").exists()


def test_root_that_is_not_a_folder_is_reported(tmp_path):
    (tmp_path / "file").write_text("in the way")
    driver = ProcessDriver(tmp_path / "file/host")
    facts = driver.facts()
    assert (facts.usable, facts.code) == (False, "root_not_writable")
    assert str(tmp_path / "file") in str(facts.reason)
    assert facts.cure
    assert (
        get_error_code(driver.create_volume, "c1-etcd1-data", LABELS)
        == "root_not_writable"
    )


def test_full_disk_is_reported(tmp_path):
    if not os.access("/dev/full", os.W_OK):
        pytest.fail("/dev/full is not here")
    driver = ProcessDriver(tmp_path / "host")
    driver.create_volume("c1-etcd1-data", LABELS)
    from clusters.disk import translate_os_errors

    def fill():
        with translate_os_errors(tmp_path), Path("/dev/full").open("w") as file:
            file.write("x" * 100_000)

    assert get_error_code(fill) == "disk_full"


def test_network_and_service_calls_are_unsupported(driver):
    for optional in (networks_of, services_of, restarts_of):
        assert get_error_code(optional, driver) == "unsupported_on_host"


def test_driver_tolerates_a_deleted_root(driver, root):
    driver.create_volume("c1-etcd1-data", LABELS)
    shutil.rmtree(root)
    assert driver.find_volume("c1-etcd1-data") is None
    driver.remove_volume("c1-etcd1-data")
