"""The API view of a cluster's CAs and member certificates."""

from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.api.base import parse_query
from clusters.api.requests.base import NoQuery
from clusters.api.responses.base import serialize
from clusters.api.responses.certificate_expiry import CertificateExpiryAnswer
from clusters.api.views.changes import ManagedClusterApiView
from clusters.queries.tls.expiry import certificate_expiry


class MemberCertificates(ManagedClusterApiView):
    """The certificates that the panel renews, and their CAs."""

    @extend_schema(
        operation_id="show_member_certificates",
        summary="Show when the CAs and the members' certificates expire",
        responses=CertificateExpiryAnswer,
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(CertificateExpiryAnswer, certificate_expiry(name)))
