"""TLS in the admin site's create form."""

from clusters.models import CertificateAuthority, Cluster
from tests.admin.conftest import change_url
from tests.admin.test_cluster_create import send  # noqa: F401 (fixture)
from tests.pki.authorities import intermediate


def test_a_supplied_ca_is_used_and_its_key_is_never_shown(send, root):  # noqa: F811
    ca = intermediate()
    refused = send(**ca.fields | {"ca_certificate": ca.pem})
    assert "is missing" in refused.error_at("ca_certificate")
    assert ca.key_line not in refused.html

    send(**ca.fields, server_names="lb.test")
    assert CertificateAuthority.objects.get().is_supplied
    page = root.get(change_url(Cluster.objects.get(server_names=["lb.test"])))
    assert "mutual TLS" in page.html
