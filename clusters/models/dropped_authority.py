"""What the panel remembers of CAs that it has deleted."""

from django.db import models


class DroppedAuthority(models.Model):
    """A deleted generation of CAs, without its keys. The row outlives its cluster.

    The peer CA identifies a generation: a client CA can be supplied more than once.
    """

    client_certificate = models.TextField()
    peer_certificate = models.TextField()
    # The members stopped trusting it. False if it was deleted with its cluster.
    is_retired = models.BooleanField()
    # For a supplied CA, the CertificateRecord of each revoked certificate
    revoked = models.JSONField(default=list)

    class Meta:
        default_permissions = ()

    def __str__(self) -> str:
        return str(self.pk)

    @classmethod
    def retired_peer_cas(cls) -> set[str]:
        rows = cls.objects.filter(is_retired=True)
        return set(rows.values_list("peer_certificate", flat=True))
