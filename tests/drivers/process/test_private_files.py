"""Private files of a member on a process host."""

import pytest

from clusters.core.errors import BackendError


@pytest.fixture
def member(process_site):
    return process_site.spec.members[0]


def test_files_are_private_and_in_the_instance_folder(process_site, member):
    known = process_site.make(member)
    process_site.driver.put_files(known, {"ca.pem": "an authority", "key.pem": "a key"})
    instance = process_site.spec.instance(member)
    folder = process_site.host_setup.folder / "instances" / instance / "discovery"
    assert process_site.driver.files_dir(instance) == str(folder)
    assert folder.stat().st_mode & 0o777 == 0o700
    assert {p.name: p.read_text() for p in folder.iterdir()} == {
        "ca.pem": "an authority",
        "key.pem": "a key",
    }
    assert {p.stat().st_mode & 0o777 for p in folder.iterdir()} == {0o600}


def test_putting_a_file_again_replaces_it(process_site, member):
    known = process_site.make(member)
    for content in ("a longer first one", "second"):
        process_site.driver.put_files(known, {"key.pem": content})
    folder = (
        process_site.host_setup.folder
        / "instances"
        / process_site.spec.instance(member)
    )
    assert [p.name for p in (folder / "discovery").iterdir()] == ["key.pem"]
    assert (folder / "discovery/key.pem").read_text() == "second"


def test_files_are_removed_with_the_instance(process_site, member):
    known = process_site.make(member)
    process_site.driver.put_files(known, {"key.pem": "a key"})
    process_site.driver.remove_instance(known)
    assert not list(process_site.host_setup.folder.rglob("key.pem"))


def test_one_invalid_name_writes_no_files(process_site, member):
    known = process_site.make(member)
    with pytest.raises(BackendError):
        process_site.driver.put_files(known, {"ca.pem": "", "../key.pem": ""})
    assert not list(process_site.host_setup.folder.rglob("*.pem"))
