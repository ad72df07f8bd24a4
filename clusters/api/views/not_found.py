"""Catch-all API view for unknown URLs."""

from typing import Any

from django.utils.translation import gettext_lazy as _
from drf_spectacular.utils import extend_schema
from rest_framework import exceptions
from rest_framework.request import Request

from clusters.actions.token_scope import TokenScope
from clusters.api.base import ApiView


@extend_schema(exclude=True)
class NotFoundView(ApiView):
    """Responds with 404 to every request."""

    token_scope = TokenScope.UNRESTRICTED

    def initial(self, request: Request, *args: Any, **kwargs: Any) -> None:
        super().initial(request, *args, **kwargs)
        raise exceptions.NotFound(
            _("There is nothing at this URL. URLs end with a slash.")
        )
