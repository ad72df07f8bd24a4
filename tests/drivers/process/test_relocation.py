"""Members use their own data after the home folder is moved, renamed or copied."""

import errno
import json
import os
import shutil
import signal
from dataclasses import replace
from datetime import timedelta
from pathlib import Path

import pytest

from clusters.core.errors import BackendError
from clusters.core.observed import RunState
from clusters.core.outcome import Done
from clusters.core.plan import StepKind, member_step
from clusters.core.text import NOTHING
from clusters.discovery.static import StaticDiscovery
from clusters.drivers.process import ProcessDriver
from clusters.engine.job import Backends, Job
from clusters.engine.steps.members import CreateMember
from tests.drivers.conftest import NEWEST, process_host
from tests.drivers.process.test_lifecycle import find_etcd_processes, folder_of, pid_of
from tests.drivers.sites import Site, build_cluster_spec, put

pytestmark = pytest.mark.real


@pytest.fixture
def member(process_site):
    return process_site.spec.members[0]


@pytest.fixture
def written(process_site, member):
    """Start a member, write a key and return the revision."""
    process_site.build()
    return put(process_site.endpoint(member))


@pytest.fixture
def elsewhere(process_site, tmp_path):
    """Yield the same cluster as seen by a panel with a different home folder."""
    host = process_host(tmp_path / "moved", NEWEST)
    host.folder.parent.mkdir()
    site = Site(host, process_site.spec, host.open())
    yield site
    site.clear()


def kill(site, member):
    os.kill(pid_of(site), signal.SIGKILL)
    site.await_exit(member)


def revision_of(site, member):
    return site.await_service(member).revision


def test_moved_home_keeps_its_data(process_site, member, written, elsewhere):
    before = process_site.driver.find_instance(process_site.spec.instance(member))
    kill(process_site, member)
    shutil.move(process_site.host_setup.folder, elsewhere.host_setup.folder)
    elsewhere.start(member)
    assert revision_of(elsewhere, member) == written
    assert not process_site.host_setup.folder.exists()
    after = elsewhere.driver.find_instance(process_site.spec.instance(member))
    assert (after.id, after.labels) == (before.id, before.labels)
    assert after.moved == (
        str(process_site.host_setup.folder),
        str(elsewhere.host_setup.folder),
    )


def test_running_member_survives_renaming_the_home(
    process_site, member, written, elsewhere
):
    before = process_site.driver.find_instance(process_site.spec.instance(member))
    process_site.host_setup.folder.rename(elsewhere.host_setup.folder)
    elsewhere.start(member)
    after = elsewhere.driver.find_instance(process_site.spec.instance(member))
    assert (after.state, after.started_at) == (RunState.RUNNING, before.started_at)
    kill(elsewhere, member)
    elsewhere.start(member)
    assert revision_of(elsewhere, member) == written
    assert find_etcd_processes(elsewhere)


def test_copied_home_leaves_the_original_member_alone(
    process_site, member, written, elsewhere
):
    shutil.copytree(process_site.host_setup.folder, elsewhere.host_setup.folder)
    seen = elsewhere.driver.find_instance(process_site.spec.instance(member))
    assert seen.state == RunState.EXITED
    with pytest.raises(BackendError) as refusal:
        elsewhere.start(member)
    assert refusal.value.code == "home_is_a_copy"
    assert str(process_site.host_setup.folder) in str(refusal.value.text)
    elsewhere.remove(member)
    assert revision_of(process_site, member) == written


def test_new_panel_at_the_old_path_does_not_block_members(
    process_site, member, written, elsewhere
):
    kill(process_site, member)
    shutil.move(process_site.host_setup.folder, elsewhere.host_setup.folder)
    spec = build_cluster_spec(process_site.host_setup, 1)
    new_site = Site(
        process_site.host_setup,
        spec,
        process_site.host_setup.open(),
        "another-installation",
    )
    new_site.build()
    try:
        elsewhere.start(member)
        assert revision_of(elsewhere, member) == written
    finally:
        new_site.clear()


def test_moved_home_works_if_the_old_path_is_unreadable(
    process_site, member, written, elsewhere, monkeypatch
):
    """For example, the old location is in another user's home folder."""
    kill(process_site, member)
    shutil.move(process_site.host_setup.folder, elsewhere.host_setup.folder)
    is_dir = Path.is_dir

    def looked_at(path):
        if path == process_site.host_setup.folder:
            raise PermissionError(errno.EACCES, "Permission denied", str(path))
        return is_dir(path)

    monkeypatch.setattr(Path, "is_dir", looked_at)
    elsewhere.start(member)
    assert revision_of(elsewhere, member) == written


@pytest.mark.usefixtures("written")
def test_copy_of_a_stopped_home_writes_only_its_own_data(
    process_site, member, elsewhere
):
    kill(process_site, member)
    shutil.copytree(process_site.host_setup.folder, elsewhere.host_setup.folder)
    before = written_at(process_site.host_setup.folder)
    elsewhere.start(member)
    elsewhere.await_service(member)
    put(elsewhere.endpoint(member))
    assert written_at(process_site.host_setup.folder) == before


def written_at(folder):
    return {path: path.stat().st_mtime_ns for path in sorted(folder.rglob("*"))}


def test_file_flags_point_to_the_new_location(process_site, member, elsewhere):
    """These are the TLS files for a discovery store."""
    instance = process_site.spec.instance(member)
    key = Path(process_site.driver.files_dir(instance)) / "key"
    flags = process_site.launch(member).flags
    known = process_site.make(member, flags=(*flags, f"--discovery-key={key}"))
    shutil.move(process_site.host_setup.folder, elsewhere.host_setup.folder)
    elsewhere.driver.start_instance(known)
    argv = json.loads((folder_of(elsewhere) / "pid.json").read_text())["argv"]
    assert f"--discovery-key={elsewhere.driver.files_dir(instance)}/key" in argv
    assert not [flag for flag in argv if f"{process_site.host_setup.folder}/" in flag]


def test_symlinked_home_is_the_same_home(process_site, member, written, elsewhere):
    elsewhere.host_setup.folder.symlink_to(process_site.host_setup.folder)
    linked = ProcessDriver(elsewhere.host_setup.folder, process_site.driver._extra_dirs)
    seen = linked.find_instance(process_site.spec.instance(member))
    assert seen.state == RunState.RUNNING
    kill(process_site, member)
    linked.start_instance(seen.id)
    assert revision_of(process_site, member) == written


def test_member_of_a_moved_home_still_matches_its_plan(process_site, member, elsewhere):
    process_site.driver.create_volume(
        process_site.spec.volume(member), process_site.labels
    )
    step = CreateMember()
    step.apply(build_create_job(process_site, member), None)
    shutil.move(process_site.host_setup.folder, elsewhere.host_setup.folder)
    job = build_create_job(elsewhere, member)
    assert isinstance(step.evaluate(job, step.observe(job)), Done)
    other = build_create_job(elsewhere, member, options={"heartbeat_interval": 77})
    assert step.evaluate(other, step.observe(other)) is None


def build_create_job(site, member, **changes):
    """Build the job that a worker gets for creating a member."""
    return Job(
        spec=replace(site.spec, **changes),
        step=member_step(member, StepKind.CREATE_MEMBER, NOTHING),
        backends=Backends(
            drivers={member.host: site.driver},
            etcd=lambda _: site.etcd,
            discovery=StaticDiscovery(),
            discovery_context=None,
            installation=site.installation,
            facts={},
            repositories={},
            bootstrap_limit=timedelta(0),
            catalog=None,
        ),
        operation="op-1",
        fence=1,
        guard=lambda: None,
        stop=lambda: False,
        progress=lambda _: None,
    )
