"""The temporary etcd that applies a WAL gives leases their usual time."""

from clusters.core.repair.wal_scripts import APPLY_WAL


def test_election_timeout_is_not_shortened_because_leases_would_expire_sooner():
    script = "\n".join(APPLY_WAL)
    assert "--force-new-cluster" in script
    assert "--election-timeout" not in script
