"""`create-cluster --tls`, and TLS in the other commands' output."""

from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
)

from clusters.models import CertificateAuthority, Cluster
from tests.pki.authorities import intermediate


def test_a_ca_is_read_from_files(create, manage, tmp_path):
    ca, chain, key = intermediate(), tmp_path / "chain.pem", tmp_path / "ca.key"
    chain.write_text(ca.chain, newline="\r\n")
    key.write_text(ca.key)
    arguments = ("--tls", "--server-name=lb.test", f"--ca-certificate={chain}")
    for wrong in (tmp_path / "missing", ca.key):
        refused = create(*arguments, f"--ca-key={wrong}")
        assert refused.code == 2
        assert ca.key_line not in refused.err
    plan = create(*arguments, f"--ca-key={key}", "--dry-run", "--json").out
    assert "Your CA signs" in plan
    assert ca.key_line not in plan
    assert not Cluster.objects.exists()

    assert create(*arguments, f"--ca-key={key}").code == 0
    assert CertificateAuthority.objects.get().client_certificate == ca.chain
    shown = manage("show_cluster", "a").out
    assert "Connections: mutual TLS\nExtra server names: lb.test" in shown
    assert "TLS" in manage("list_clusters").out.splitlines()[0]


def test_exported_keys_are_written_to_a_private_file(create, manage, tmp_path):
    create("--tls")
    script = tmp_path / "a-keys.sh"
    script.touch(mode=0o644)
    assert manage("export_cluster", "a", "--keys", f"--to={tmp_path}").code == 0
    assert script.stat().st_mode & 0o777 == 0o600


def test_der_files_get_the_command_that_converts_them(create, tmp_path):
    ca, chain, key = intermediate(), tmp_path / "chain", tmp_path / "key"
    arguments = (f"--ca-certificate={chain}", f"--ca-key={key}")
    chain.write_bytes(ca.certificate.public_bytes(Encoding.DER))
    key.write_bytes(
        ca.private_key.private_bytes(Encoding.DER, PrivateFormat.PKCS8, NoEncryption())
    )
    assert "(--tls)" in create("--no-tls", *arguments).err
    assert "openssl x509 -inform DER" in create("--tls", *arguments).err
    chain.write_text(ca.chain)
    assert "openssl pkey -inform DER" in create("--tls", *arguments).err
