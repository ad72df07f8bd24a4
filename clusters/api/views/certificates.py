"""API views for a cluster's client certificates and its CA certificate."""

from django.urls import reverse
from drf_spectacular.utils import OpenApiResponse, extend_schema
from rest_framework import status
from rest_framework.request import Request
from rest_framework.response import Response

from clusters.actions.tls.client_certificates import (
    issue_certificate,
    revoke_certificate,
)
from clusters.api.base import page_response, parse_query
from clusters.api.errors import CONTENT_TYPE
from clusters.api.requests.base import NoQuery
from clusters.api.requests.certificates import (
    CertificateBody,
    CertificateListQuery,
    RevokeBody,
)
from clusters.api.responses.base import ProblemAnswer, serialize, serialize_many
from clusters.api.responses.certificates import (
    CaAnswer,
    CertificateAnswer,
    IssuedCertificateAnswer,
)
from clusters.api.schema import page_serializer
from clusters.api.views.changes import ClusterApiView, ManagedClusterApiView
from clusters.core.errors import NotFoundError, Problem, SpecError
from clusters.queries.tls.client_certificates import (
    ca_bundle,
    certificate_list,
    certificate_row,
)


class Certificates(ManagedClusterApiView):
    """The client certificates of a cluster."""

    @extend_schema(
        operation_id="list_certificates",
        summary="List client certificates, newest first",
        parameters=[CertificateListQuery],
        responses=page_serializer(CertificateAnswer),
    )
    def get(self, request: Request, name: str) -> Response:
        query = parse_query(request, CertificateListQuery)
        rows = certificate_list(name)
        if query["before"]:
            serials = [row.serial for row in rows]
            rows = rows[serials.index(_cursor(name, query["before"])) + 1 :]
        page = rows[: query["limit"]]
        last = page[-1].serial if len(page) < len(rows) else None
        results = serialize_many(CertificateAnswer, page)
        return page_response(request, results, before=last)

    @extend_schema(
        operation_id="issue_certificate",
        summary="Issue a client certificate",
        description="The key is returned only this once, so a repeated request issues "
        "another certificate. A cluster has at most 500 valid ones.",
        request=CertificateBody,
        responses={201: OpenApiResponse(IssuedCertificateAnswer, "The new files.")},
    )
    def post(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        body = CertificateBody(data=request.data)
        body.is_valid(raise_exception=True)
        issued = issue_certificate(self.get_actor(), name, **body.validated_data)
        location = reverse("api:certificate", args=[name, issued.serial])
        return Response(
            serialize(IssuedCertificateAnswer, issued),
            status.HTTP_201_CREATED,
            headers={"Location": location, "Cache-Control": "no-store"},
        )


class Certificate(ManagedClusterApiView):
    """One client certificate."""

    @extend_schema(
        operation_id="show_certificate",
        summary="Show a client certificate",
        responses=CertificateAnswer,
    )
    def get(self, request: Request, name: str, serial: str) -> Response:
        parse_query(request, NoQuery)
        return Response(serialize(CertificateAnswer, certificate_row(name, serial)))


class Revoke(ClusterApiView):
    """Revoke a client certificate."""

    performs = revoke_certificate

    @extend_schema(
        operation_id="revoke_certificate",
        summary="Revoke a client certificate",
        description="Members refuse new connections with it once they have the "
        "revocation list. A rolling restart then ends its open connections, if the "
        "quorum survives that and its name has no newer certificate. Otherwise the "
        "answer has the warning `connections_stay_open`.",
        request=RevokeBody,
        responses=CertificateAnswer,
    )
    def post(self, request: Request, name: str, serial: str) -> Response:
        parse_query(request, NoQuery)
        body = RevokeBody(data=request.data)
        body.is_valid(raise_exception=True)
        revoke_certificate(self.get_actor(), name, serial, **body.validated_data)
        return Response(serialize(CertificateAnswer, certificate_row(name, serial)))


class Ca(ManagedClusterApiView):
    """The CA certificates of a cluster's client port."""

    @extend_schema(
        operation_id="show_ca",
        summary="Show the CA certificates that clients must trust",
        responses={
            200: CaAnswer,
            (409, CONTENT_TYPE): OpenApiResponse(
                ProblemAnswer, "This cluster has no TLS."
            ),
        },
    )
    def get(self, request: Request, name: str) -> Response:
        parse_query(request, NoQuery)
        return Response({"ca": ca_bundle(name)})


def _cursor(name: str, serial: str) -> str:
    try:
        return certificate_row(name, serial).serial
    except NotFoundError as error:
        gone = Problem(field="before", code=error.code, text=error.text)
        raise SpecError([gone]) from error
