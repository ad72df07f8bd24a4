"""Logs of member processes are complete and bounded in size."""

import pytest

from clusters.core.health.diagnosis import explain_log
from clusters.drivers.process.logs import ETCD_LOG, OUTPUT_LOG, last_lines
from tests.drivers.conftest import process_host
from tests.drivers.sites import Site, build_cluster_spec

MIB = 1024**2


@pytest.fixture
def site_with(tmp_path):
    sites = []

    def make(line):
        host_setup = process_host(tmp_path, line)
        sites.append(
            Site(host_setup, build_cluster_spec(host_setup, 1), host_setup.open())
        )
        return sites[-1]

    yield make
    for site in sites:
        site.clear()


def folder_of(site):
    return site.driver._root / "instances" / site.spec.instance(site.spec.members[0])


@pytest.mark.real
@pytest.mark.parametrize("line", ["3.4", "3.5.1", "3.5", "3.6", "3.7"])
def test_output_before_logger_setup_is_kept_and_diagnosed(site_with, line):
    site = site_with(line)
    member = site.spec.members[0]
    flags = (*site.launch(member).flags, "--no-such-option=1")
    site.make(member, flags=flags)
    site.start(member)
    assert site.await_exit_code(member).exit_code == 2
    lines = site.driver.log_tail(site.spec.instance(member), 40)
    found = explain_log(lines)
    assert found is not None, lines
    assert found.code == "flag_unknown"
    assert "--no-such-option" in str(found.cause)


@pytest.mark.real
@pytest.mark.parametrize("line", ["3.5.1", "3.5", "3.6", "3.7"])
def test_from_3_5_on_etcd_rotates_its_log(site_with, line):
    site = site_with(line)
    member = site.spec.members[0]
    site.make(member)
    log = folder_of(site) / ETCD_LOG
    log.write_bytes(b"x" * (10 * MIB))
    site.start(member)
    site.await_service(member)
    assert log.stat().st_size < MIB
    rotated = list(folder_of(site).glob("etcd-*.log"))
    assert [path.stat().st_size for path in rotated] == [10 * MIB]


@pytest.mark.real
def test_large_output_of_3_4_is_rotated_at_the_start(site_with):
    site = site_with("3.4")
    member = site.spec.members[0]
    site.make(member)
    output = folder_of(site) / OUTPUT_LOG
    output.write_bytes(b"x" * (10 * MIB + 1))
    site.start(member)
    site.await_service(member)
    assert output.stat().st_size < MIB
    assert (folder_of(site) / f"{OUTPUT_LOG}.1").stat().st_size > 10 * MIB
    assert not (folder_of(site) / ETCD_LOG).exists()


def test_tail_ends_with_the_latest_output(tmp_path):
    (tmp_path / ETCD_LOG).write_text("one\ntwo\n")
    (tmp_path / OUTPUT_LOG).write_text("panic: three\n")
    assert last_lines(tmp_path, 2) == ("two", "panic: three")
    assert last_lines(tmp_path, 0) == ()


def test_null_bytes_from_a_power_cut_are_skipped(tmp_path):
    (tmp_path / ETCD_LOG).write_bytes(b"one\n" + bytes(4096) + b"two\n")
    assert last_lines(tmp_path, 9) == ("one", "two")


def test_the_tail_of_a_huge_log_is_read_from_its_end(tmp_path):
    (tmp_path / ETCD_LOG).write_bytes(b"\xff\xfe line\n" * 200_000 + b"last\n")
    lines = last_lines(tmp_path, 3)
    assert lines[-1] == "last"
    assert len(lines) == 3
