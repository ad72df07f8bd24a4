"""Real etcd reads a configuration file as it reads the flags, and logs no password."""

import json
import subprocess
from contextlib import contextmanager
from datetime import UTC, datetime

import pytest

from clusters.core.etcd.access import Trust
from clusters.core.etcd.cipher_suites import REQUIRED
from clusters.core.etcd.flag_releases import option_flags
from clusters.core.hosts.secret_flags import (
    config_variables,
    public_flags,
    secret_files,
)
from clusters.core.tls import files as tls
from clusters.core.tls_state import TlsMode, TlsState
from clusters.etcd.http import http_get
from clusters.pki.certificates import Subject, create_ca, issue, sign_crl
from clusters.pki.inspection import describe
from tests.discovery_services.stores import v3_store
from tests.support import dependencies
from tests.support.etcd.option_samples import sample_options
from tests.support.ports import free_ports
from tests.up.panels import until

pytestmark = pytest.mark.real

# A user's name that looks like a number, and what YAML or JSON would change.
LOGIN = ("123", 's3cret "1e3" \\n #ü\U0001f511')
STARTING = "starting an etcd server"


@pytest.fixture(scope="module")
def store():
    with v3_store(auth=LOGIN) as store:
        yield store


def write_tls_files(folder):
    """Return what a valid client and a revoked one present."""
    now = datetime.now(UTC)
    ca = create_ca("test", now)
    subject = Subject(common_name="client", names=("127.0.0.1",))
    valid, revoked = (issue(ca, subject, now) for _ in range(2))
    for name in (tls.SERVER_FILE, tls.PEER_FILE):
        (folder / name).write_text(valid.certificate + valid.key)
    for name in (tls.CLIENT_CA_FILE, tls.PEER_CA_FILE):
        (folder / name).write_text(ca.certificate)
    serials = {describe(revoked.certificate).serial: now}
    (folder / tls.CRL_FILE).write_bytes(sign_crl(ca, serials, now))
    return [
        Trust(roots=ca.certificate, cert=each.certificate, key=each.key)
        for each in (valid, revoked)
    ]


@contextmanager
def running(line, flags, environment, log):
    command = [dependencies.etcd_dir(line) / "etcd", *flags]
    with (
        log.open("wb") as output,
        subprocess.Popen(command, env=environment, stderr=output) as process,
    ):
        try:
            until(lambda: "serving client" in log.read_text(), explain=log.read_text)
            yield
        finally:
            process.kill()


def read_settings(log):
    """Return what etcd says about its settings, without what its data decides."""
    lines = [json.loads(one) for one in log.read_text().splitlines() if one[:1] == "{"]
    shown = (STARTING, "starting with client TLS", "starting with peer TLS")
    return [
        {**line, "ts": "", "member-initialized": "", "initial-cluster": ""}
        | {"initial-cluster-token": ""}
        for line in lines
        if line["msg"] in shown
    ]


@pytest.mark.parametrize("line", ["3.6", "3.7"])
def test_a_member_gets_every_setting_and_logs_no_password(line, store, tmp_path):
    release = dependencies.etcd_dir(line).name
    options = sample_options(release) | {"cipher_suites": REQUIRED, "log_level": "info"}
    options["enable_distributed_tracing"] = False  # there is no collector
    valid, revoked = write_tls_files(tmp_path)
    client, peer = (f"127.0.0.1:{port}" for port in free_ports(2))
    flags = (
        *("--name=7", f"--data-dir={tmp_path}/data"),
        f"--listen-client-urls=https://{client}",
        f"--advertise-client-urls=https://{client}",
        f"--listen-peer-urls=https://{peer}",
        f"--initial-advertise-peer-urls=https://{peer}",
        f"--discovery-token={store.new_token(1)}",
        f"--discovery-endpoints={store.url}",
        *(f"--discovery-user={LOGIN[0]}", f"--discovery-password={LOGIN[1]}"),
        *tls.tls_flags(TlsState(mode=TlsMode.ON), release, str(tmp_path)),
        *option_flags(options, release),
    )
    for name, content in secret_files(flags).items():
        (tmp_path / name).write_text(content)
    from_file, from_flags = tmp_path / "file.log", tmp_path / "flags.log"

    variables = config_variables(flags, str(tmp_path))
    with running(line, public_flags(flags), variables, from_file):
        assert http_get(client, "/version", 30, valid).status == 200
        with pytest.raises(OSError, match=r"SSL|closed|reset|abort|pipe"):
            http_get(client, "/version", 30, revoked)
    with running(line, flags, {}, from_flags):
        pass

    assert "s3cret" not in from_file.read_text()
    assert len(read_settings(from_file)) == 3
    assert read_settings(from_file) == read_settings(from_flags)
