"""What the tests of repair steps share."""

from pathlib import Path

from clusters.core.etcd.access import Endpoint, MemberAccess
from clusters.core.external.repair_source import RepairSource
from clusters.core.external.survey import build_survey
from clusters.etcd.external.survey import probe_endpoints
from tests import dependencies
from tests.external_etcd import ExternalEtcd


def survey(etcd: ExternalEtcd) -> RepairSource:
    credentials = etcd.settings.credentials
    accesses = {
        url: MemberAccess(client=Endpoint.from_url(url), credentials=credentials)
        for url in etcd.urls
    }
    return RepairSource.from_survey(build_survey(probe_endpoints(accesses, 3)))


def programs(line: str) -> list[Path]:
    """Return what the steps ask for; etcd 3.4 has no etcdutl."""
    own, tools = dependencies.etcd_dir(line), dependencies.etcd_dir(max(line, "3.5"))
    return [own / "etcd", own / "etcdctl", tools / "etcdutl"]


def login_variables(etcd: ExternalEtcd) -> dict[str, str]:
    return {f"ETCDCTL_{key.upper()}": value for key, value in etcd.login.items()}


def assert_three_voters(etcd: ExternalEtcd) -> None:
    etcd.wait_healthy()
    rows = [row.split(", ") for row in etcd.etcdctl("member", "list").splitlines()]
    expected = [(member.name, "false") for member in etcd.members]
    assert sorted((row[2], row[-1]) for row in rows) == sorted(expected)
    assert len(survey(etcd).answering) == 3
