"""Request serializers for client certificates."""

from clusters.api.fields import StrictCharField, StrictSerializer, UnitDurationField
from clusters.api.requests.base import PageQuery, optional_flag
from clusters.core.quantities import DAY
from clusters.core.tls.client_certificates import DEFAULT_DAYS


class CertificateBody(StrictSerializer):
    """The client that a certificate is for."""

    name = StrictCharField(
        help_text="The common name, which etcd takes as the user if authentication is "
        "on. Not `root` or `etcdpanel`."
    )
    for_gateway = optional_flag(
        "Omit the common name. With authentication on, clients of the HTTP gateway "
        "(Patroni, curl) need such a certificate and a password."
    )
    days = UnitDurationField(
        unit=DAY,
        default=DEFAULT_DAYS,
        help_text="Lifetime in days, at most 1825. It ends no later than the CA's.",
    )


class RevokeBody(StrictSerializer):
    """How to revoke a certificate."""

    no_restart = optional_flag("Restart no member, so that open connections stay open.")


class CertificateListQuery(PageQuery):
    """One page of client certificates."""

    before = StrictCharField(
        default="", help_text="Serial number of the last result of the previous page."
    )
