"""What these tests ask of the panel, and of the members themselves."""

import subprocess

from tests import parts
from tests.scenarios.panels import ports
from tests.up.panels import until

VERSION = "3.6.17"
# A look at clusters comes every 5 s.
CHECK_TIMEOUT = 90.0


def create_and_list_members(driven, name, host="docker", size=1, version=VERSION):
    wanted = {"version": version, "size": size, **ports(size)}
    driven.succeeded(driven.create(name, host, **wanted))
    return driven.members(name)


def etcdctl(endpoint, *arguments):
    binary = parts.etcd_dir("3.6") / "etcdctl"
    command = [binary, f"--endpoints={endpoint}", "--command-timeout=10s", *arguments]
    result = subprocess.run(
        command, capture_output=True, text=True, timeout=60, check=False
    )
    assert result.returncode == 0, result.stderr
    return result.stdout.strip()


def statuses(driven, name):
    return [member["status"] for member in driven.members(name)]


def cluster_details(driven, name):
    return driven.get(f"/clusters/{name}/")


def state(driven, name):
    return cluster_details(driven, name)["verdict"]["state"]


def set_repair_paused(driven, name, *, hands_off):
    body = {"hands_off": hands_off}
    status, answer = driven.ask("PATCH", f"/clusters/{name}/", body)
    assert status == 200, answer


def await_state(driven, name, wanted):
    """Until the cluster is said to be so; while its members elect, none has quorum."""
    until(lambda: state(driven, name) == wanted, CHECK_TIMEOUT)


def operation_kinds(driven, name):
    return [
        operation["kind"] for operation in cluster_details(driven, name)["operations"]
    ]


def await_health_checks(driven, name, times=2):
    """Until the panel has looked so many times more."""
    seen = {cluster_details(driven, name)["seen_at"]}

    def often() -> bool:
        seen.add(cluster_details(driven, name)["seen_at"])
        return len(seen) > times

    until(often, times * CHECK_TIMEOUT)
