"""Connections to a real engine: plain TCP, TLS and Docker contexts."""

import pytest

from tests.drivers.docker.proxies import (
    get_facts,
    get_unusable_facts,
    make_certificates,
    tcp_proxy,
    tls_proxy,
)
from tests.drivers.docker.test_address import (
    CERTIFICATE_FILES,
    use_context,
    write_context,
)
from tests.drivers.docker_world import docker_world

pytestmark = pytest.mark.real


@pytest.fixture(params=["old", "new"])
def world(request):
    with docker_world(request.param) as world:
        yield world


@pytest.fixture
def home(tmp_path, monkeypatch):
    """Return an empty home folder, with all Docker variables unset."""
    for name in ("HOST", "CONTEXT", "CONFIG", "CERT_PATH", "TLS", "TLS_VERIFY"):
        monkeypatch.delenv(f"DOCKER_{name}", raising=False)
    monkeypatch.setenv("HOME", str(tmp_path))
    return tmp_path


def keep_certificates(folder, *names):
    """Delete all client certificates except the given ones."""
    for name in set(CERTIFICATE_FILES) - set(names):
        (folder / name).unlink()


def use_tls_context(home, url, folder, *names, name="lab", skips=False):
    """Create and select a context with copies of the given certificates."""
    write_context(home, name, url, files=names, skips=skips)
    use_context(home, name)
    for kept in (home / ".docker/contexts/tls").rglob("*.pem"):
        kept.write_text((folder / kept.name).read_text())


def test_the_engine_of_the_current_context_is_used(world, tmp_path, monkeypatch):
    write_context(tmp_path, "bed", world.url)
    use_context(tmp_path, "bed")
    monkeypatch.delenv("DOCKER_HOST", raising=False)
    monkeypatch.delenv("DOCKER_CONTEXT", raising=False)
    monkeypatch.setenv("HOME", str(tmp_path))
    assert get_facts("").engine == world.driver.facts().engine


def test_address_without_a_scheme_uses_tcp(world, home, monkeypatch):
    with tcp_proxy(world.url) as address:
        monkeypatch.setenv("DOCKER_HOST", address)
        assert get_facts("").engine == world.driver.facts().engine
        assert get_facts(address).usable


def test_tls_ignores_ca_bundle_and_proxy_variables(world, tmp_path, monkeypatch):
    """REQUESTS_CA_BUNDLE holds the public CAs; the engine has its own."""
    bundle = "/etc/ssl/certs/ca-certificates.crt"
    monkeypatch.setenv("REQUESTS_CA_BUNDLE", bundle)
    monkeypatch.setenv("HTTPS_PROXY", "http://127.0.0.1:1")
    with tls_proxy(tmp_path, world.url) as address:
        facts = get_facts(address, certificates=tmp_path)
        assert facts.usable, facts.reason
        assert facts.disk_free is None
        plain = get_unusable_facts(address, answer_seconds=1.0)
    assert plain.code in {"docker_not_an_engine", "docker_not_answering"}


def test_certificate_of_another_ca_is_rejected(world, tmp_path):
    theirs = tmp_path / "theirs"
    ours = tmp_path / "ours"
    theirs.mkdir()
    ours.mkdir()
    with (
        tls_proxy(ours, world.url),
        tls_proxy(theirs, world.url) as address,
    ):
        facts = get_unusable_facts(address, certificates=ours)
    assert facts.code == "docker_tls_failed"
    assert facts.cure


def test_engine_without_client_auth_needs_only_the_ca(world, home, tmp_path):
    folder = tmp_path / "made"
    folder.mkdir()
    with tls_proxy(folder, world.url, requires_client_cert=False) as address:
        use_tls_context(home, address, folder, "ca.pem")
        assert get_facts("").usable
        keep_certificates(folder, "ca.pem")
        assert get_facts(address, certificates=folder).usable


def test_missing_client_certificate_is_reported(world, home, tmp_path):
    folder = tmp_path / "made"
    folder.mkdir()
    with tls_proxy(folder, world.url) as address:
        use_tls_context(home, address, folder, "ca.pem")
        facts = get_unusable_facts("")
    assert facts.code == "docker_tls_failed"
    assert f"{address} (Docker context lab)" in str(facts.reason)
    assert "put cert.pem and key.pem" in str(facts.cure)


def test_context_without_a_ca_uses_the_system_store(world, home, tmp_path, monkeypatch):
    folder = tmp_path / "made"
    folder.mkdir()
    with tls_proxy(folder, world.url) as address:
        use_tls_context(home, address, folder, "cert.pem", "key.pem")
        assert get_unusable_facts("").code == "docker_tls_failed"
        monkeypatch.setenv("SSL_CERT_FILE", str(folder / "ca.pem"))
        assert get_facts("").usable


def test_skip_tls_verify_of_a_context_is_ignored(world, home, tmp_path):
    folder, other = tmp_path / "made", tmp_path / "other"
    folder.mkdir()
    other.mkdir()
    with (
        tls_proxy(folder, world.url) as address,
        tls_proxy(other, world.url) as foreign,
    ):
        use_tls_context(home, address, folder, *CERTIFICATE_FILES, skips=True)
        assert get_facts("").usable
        use_tls_context(
            home, foreign, folder, *CERTIFICATE_FILES, name="foreign", skips=True
        )
        assert get_unusable_facts("").code == "docker_tls_failed"


def test_certificates_for_a_plain_engine_are_reported(world, home, tmp_path):
    folder = tmp_path / "made"
    folder.mkdir()
    make_certificates(folder)
    with tcp_proxy(world.url) as address:
        facts = get_unusable_facts(address, certificates=folder)
    assert facts.code == "docker_tls_failed"
    assert "does not use TLS" in str(facts.reason)
