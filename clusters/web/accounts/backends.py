"""An authentication backend that refuses passwords for OpenID Connect accounts."""

from django.contrib.auth.hashers import make_password
from django.core.exceptions import PermissionDenied
from django.http import HttpRequest

from clusters.queries.login_methods import is_oidc_user_name


class OidcOnlyBackend:
    """Runs before Django's backend, so even a stored password does not work."""

    def authenticate(
        self, _request: HttpRequest | None, username: str = "", password: str = ""
    ) -> None:
        if username and is_oidc_user_name(username):
            make_password(password)  # take as long as for any other name
            raise PermissionDenied
