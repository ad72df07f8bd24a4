"""The CAs of a cluster, and the certificates of its members and clients."""

from typing import ClassVar

from django.db import models
from django.utils.translation import gettext_lazy as _

from clusters.core.errors import BackendError
from clusters.core.text import say
from clusters.models.cluster import Cluster, Member
from clusters.models.secrets.encryption import DecryptionError, decrypt_fields


class CertificateAuthority(models.Model):
    """One generation of a cluster's CAs: one for the client port, one for peers.

    With a shared CA, every client certificate would open the peer port. A client CA
    that `is_supplied` by the user is followed by its issuers, up to the root.
    """

    cluster = models.ForeignKey(
        Cluster, on_delete=models.CASCADE, related_name="authorities"
    )
    generation = models.PositiveIntegerField()
    client_certificate = models.TextField()
    peer_certificate = models.TextField()
    # The fields `client` and `peer`
    encrypted_keys = models.TextField(editable=False)
    is_supplied = models.BooleanField(default=False)
    expires_at = models.DateTimeField()
    created_at = models.DateTimeField(auto_now_add=True)

    class Meta:
        ordering: ClassVar = ["generation"]
        default_permissions = ()
        constraints: ClassVar = [
            models.UniqueConstraint(
                fields=["cluster", "generation"], name="authority_generation_once"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.cluster.name} #{self.generation}"


class MemberCertificate(models.Model):
    """A member's server and peer certificates from one generation of CAs."""

    member = models.ForeignKey(
        Member, on_delete=models.CASCADE, related_name="certificates"
    )
    authority = models.ForeignKey(
        CertificateAuthority,
        on_delete=models.CASCADE,
        related_name="member_certificates",
    )
    server_certificate = models.TextField()
    peer_certificate = models.TextField()
    # The fields `server` and `peer`
    encrypted_keys = models.TextField(editable=False)
    # The names that were requested for each, under the same fields
    names = models.JSONField(default=dict)
    expires_at = models.DateTimeField()

    class Meta:
        default_permissions = ()
        constraints: ClassVar = [
            models.UniqueConstraint(
                fields=["member", "authority"], name="member_certificate_once"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.member.name} ({self.authority})"


class ClientCertificate(models.Model):
    """A certificate that was issued to a client. Its key is not stored.

    `name` is its common name, unless it is `for_gateway`: with authentication on,
    etcd's HTTP gateway refuses certificates that have one.
    """

    authority = models.ForeignKey(
        CertificateAuthority,
        on_delete=models.CASCADE,
        related_name="client_certificates",
    )
    name = models.CharField(_("name"), max_length=64)
    for_gateway = models.BooleanField(default=False)
    serial = models.CharField(max_length=40)
    certificate = models.TextField()
    expires_at = models.DateTimeField()
    created_by = models.CharField(max_length=150, blank=True)
    created_at = models.DateTimeField(auto_now_add=True)
    revoked_by = models.CharField(max_length=150, blank=True)
    revoked_at = models.DateTimeField(null=True)
    # A core.tls.revocation.Connections
    connections = models.CharField(
        max_length=10, blank=True, default="", db_default="", db_index=True
    )

    class Meta:
        ordering: ClassVar = ["created_at", "pk"]
        default_permissions = ()
        constraints: ClassVar = [
            models.UniqueConstraint(
                fields=["authority", "serial"], name="client_serial_once"
            ),
        ]

    def __str__(self) -> str:
        return self.name


class TlsKeysLostError(BackendError):
    """The secret key that encrypted a cluster's TLS keys is no longer known."""

    def __init__(self) -> None:
        super().__init__(
            say(
                "The TLS keys of this cluster cannot be decrypted: the panel's secret "
                "key has changed. Its members keep serving."
            ),
            code="secret_key_lost",
            advice=say("Add the previous key to ETCDPANEL_SECRET_KEY_FALLBACKS."),
        )


def decrypt_keys(encrypted: str) -> dict[str, str]:
    """Decrypt private keys; TlsKeysLostError if the secret key has changed."""
    try:
        return decrypt_fields(encrypted)
    except DecryptionError as error:
        raise TlsKeysLostError from error
