"""What each etcd version shows of members that have left, and without a quorum."""

import pytest

from clusters.core.etcd.log_summary import has_own_writes
from clusters.drivers.base import OfflineSnapshotSpec
from tests.up.panels import until

pytestmark = [
    pytest.mark.real,
    pytest.mark.parametrize("line", ["3.4", "3.5", "3.6", "3.7"]),
]


def summarize(site, member):
    volume, version = site.spec.volume(member), site.spec.version
    request = OfflineSnapshotSpec(volume=volume, labels=site.labels, version=version)
    return site.driver.summarize_log(request)


def write(site, member):
    until(lambda: site.etcd.probe(member.name, 5).serves)
    site.host_setup.write(site.endpoint(member))


@pytest.mark.parametrize("writes_later", [False, True])
def test_the_logs_show_writes_that_a_forced_member_lacks(site_with, line, writes_later):
    site = site_with(line, 3)
    site.build()
    first, second, third = site.spec.members
    write(site, first)
    site.driver.stop_instance(site.id_of(first))
    until(lambda: site.etcd.probe(second.name, 5).serves)
    if writes_later:
        write(site, second)
    for member in site.spec.members:
        site.remove(member)

    flags = (*site.launch(first).flags, "--force-new-cluster")
    site.driver.create_instance(site.launch(first, flags=flags))
    site.start(first)
    for _ in range(5):  # beyond the others' revision and index
        write(site, first)

    forced = [summarize(site, first)]
    index = site.etcd.probe(first.name, 5).raft_index
    for member in (second, third):
        assert has_own_writes(summarize(site, member), forced, index) is writes_later


def test_a_member_without_a_quorum_lists_the_members_on_its_peer_port(site_with, line):
    site = site_with(line, 3)
    site.build()
    first = site.spec.members[0]
    for member in site.spec.members:
        site.driver.stop_instance(site.id_of(member))
    site.start(first)
    until(lambda: len(site.etcd.list_local_members(first.name, 5)) == 3)
    assert not site.etcd.probe(first.name, 1).serves
