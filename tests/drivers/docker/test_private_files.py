"""Private files in the container of an image that does not run as root."""

import io
import tarfile
from contextlib import ExitStack

import pytest

from clusters.core.errors import BackendError
from clusters.core.hosts.container import DATA_DIR
from clusters.drivers.docker import archives
from clusters.drivers.restore_support import STANDALONE_FLAGS
from tests.drivers.conftest import docker_host
from tests.drivers.docker_world import docker_world
from tests.drivers.sites import Site, build_cluster_spec
from tests.drivers.test_contract_restore import build_restore_request, never
from tests.drivers.tls_sites import with_tls

pytestmark = pytest.mark.real

UID = 1234


def build_image(world, user):
    """Return an etcd image that runs as `user`, with a data directory of UID."""
    passwd = f"root:x:0:0::/:\netcd:x:{UID}:{UID}::/:\n".encode()
    folder, file = tarfile.TarInfo(DATA_DIR[1:]), tarfile.TarInfo("etc/passwd")
    folder.type, folder.mode, folder.uid = tarfile.DIRTYPE, 0o700, UID
    file.size = len(passwd)
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        archive.addfile(folder)
        archive.addfile(file, io.BytesIO(passwd))
    container, reference = world.foreign_container(), f"{world.name}/etcd:v3.6.17"
    world.raw.put_archive(container, "/", packed.getvalue())
    world.images.add(reference)
    world.raw.commit(container, *reference.split(":"), changes=f"USER {user}")
    return reference


@pytest.fixture(params=["old", "new"])
def site_as(request):
    with ExitStack() as stack:
        world = stack.enter_context(docker_world(request.param))

        def make(user):
            host = docker_host(request.param, stack)
            host.image = build_image(world, user)
            site = with_tls(Site(host, build_cluster_spec(host, 1), host.open()))
            stack.callback(site.clear)
            site.world = world
            return site

        yield make


@pytest.mark.parametrize("user", ["etcd", f"{UID}:{UID}"])
def test_the_user_of_the_image_owns_the_files(site_as, user, tmp_path):
    site = site_as(user)
    member = site.spec.members[0]
    report = site.build()[member.name]
    folder = site.driver.files_dir(site.spec.instance(member))
    packed, _ = site.world.raw.get_archive(site.id_of(member), folder)
    entries = [entry for entry, _ in archives.iter_entries(packed)]
    assert {(e.isdir(), e.mode & 0o777, e.uid) for e in entries} == {
        (True, 0o700, UID),
        (False, 0o600, UID),
    }
    assert {e.name.partition("/")[2] for e in entries if e.size} == set(
        site.files_of(member)
    )

    site.enable_authentication(member)
    file = tmp_path / "snapshot.db"
    file.write_bytes(b"".join(site.etcd.snapshots(member.name).copy(never)))
    trial = f"{site.spec.name}-trial"
    request = build_restore_request(site, file, trial, STANDALONE_FLAGS)
    assert site.driver.try_snapshot(request, report.revision, never).authentication


def test_an_unknown_user_is_reported(site_as):
    with pytest.raises(BackendError) as refusal:
        site_as("nobody-here").build()
    assert refusal.value.code == "image_user_unknown"
