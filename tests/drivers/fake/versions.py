"""Cluster version negotiation and downgrades in a fake cluster."""

from clusters.core.etcd.releases import Version
from tests.drivers.fake.membership import MembershipLayer
from tests.drivers.fake.objects import Data, FakeEngineError, Instance

TOO_OLD = "invalid downgrade; server version is lower than determined cluster version"


def get_minor_version(written: str) -> str:
    version = Version.parse(written) or Version(0, 0, 0)
    return f"{version.major}.{version.minor}"


class VersionLayer(MembershipLayer):
    """etcd's version and downgrade calls."""

    def member_releases(self, endpoint: str) -> dict[str, str]:
        instance, data = self._one(endpoint)
        self.agree(data)
        return {
            "server": instance.version,
            "cluster": f"{data.cluster_version}.0",
            "storage": f"{data.downgrade_target or data.cluster_version}.0",
        }

    def member_downgrade(self, line: str, endpoint: str) -> None:
        """Enable a downgrade to a minor version, or cancel it if `line` is empty."""
        _, data = self._one(endpoint)
        self.agree(data)
        major, minor = map(int, data.cluster_version.split("."))
        if line and line != f"{major}.{minor - 1}":
            raise FakeEngineError(
                "maintenance_refused", "invalid downgrade target version"
            )
        for one in self._all_data(data):
            one.downgrade_target = line
        self.agree(data)

    def too_old(self, instance: Instance, data: Data) -> str | None:
        """Return etcd's error if this version is too old for the data."""
        mine, works_as = get_minor_version(instance.version), data.cluster_version
        return TOO_OLD if works_as and mine < works_as else None

    def _one(self, endpoint: str) -> tuple[Instance, Data]:
        instance = self.at(endpoint)
        data = instance and self.volumes[instance.volume].data
        if instance is None or data is None:
            raise FakeEngineError("unavailable", "connection refused")
        return instance, data

    def agree(self, data: Data) -> None:
        """Set the cluster version to the oldest member's, once all members run."""
        there = [i for i, one in self.running() if one.cluster_id == data.cluster_id]
        if len(there) < len(data.initial):
            return
        oldest = min(get_minor_version(instance.version) for instance in there)
        if data.downgrade_target == oldest:
            for one in self._all_data(data):
                one.downgrade_target = ""
        for one in self._all_data(data):
            one.cluster_version = data.downgrade_target or oldest
