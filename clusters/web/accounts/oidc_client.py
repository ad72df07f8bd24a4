"""The authorization code flow with PKCE, run by django-allauth's provider classes.

Imported at the first login with OpenID Connect, because it loads requests and PyJWT.
"""

import secrets
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import cached_property
from typing import Any

import jwt
import requests
from allauth.socialaccount.adapter import get_adapter
from allauth.socialaccount.internal import statekit
from allauth.socialaccount.models import SocialApp
from allauth.socialaccount.providers.oauth2.client import OAuth2Error
from allauth.socialaccount.providers.openid_connect.provider import (
    OpenIDConnectProvider,
)
from allauth.socialaccount.providers.openid_connect.views import (
    OpenIDConnectOAuth2Adapter,
)
from django.core.exceptions import ImproperlyConfigured
from django.http import HttpRequest
from django.urls import reverse

from clusters.core.oidc import (
    Identity,
    OidcSettings,
    has_group_overage,
    is_secure_url,
    read_identity,
)
from clusters.queries.login_methods import get_public_url
from clusters.web.accounts import oidc_errors as errors
from clusters.web.accounts.id_token import validate_id_token, validate_userinfo

_ENDPOINTS = ("authorization_endpoint", "token_endpoint", "jwks_uri")
_USERINFO = "userinfo_endpoint"  # optional
# allauth reads the provider's JSON without checking its structure.
_INVALID_RESPONSE = (
    *(OAuth2Error, jwt.PyJWTError, requests.RequestException, ImproperlyConfigured),
    *(AttributeError, KeyError, TypeError, ValueError),
)


@dataclass(frozen=True, kw_only=True, slots=True)
class CompletedFlow:
    """Who logged in at the provider, and the page that they first asked for."""

    identity: Identity
    next_url: str


def begin_flow(request: HttpRequest, oidc: OidcSettings, next_url: str) -> str:
    """Store the flow's state in the session, and return the provider's login URL."""
    nonce = secrets.token_urlsafe()
    with _translate_errors(oidc):
        provider = _Provider(request, oidc)
        _ = provider.adapter.openid_config  # `redirect` would catch its errors
        response = provider.redirect(
            request, "login", next_url, data=nonce, auth_params={"nonce": nonce}
        )
    return str(response.url)


def complete_flow(request: HttpRequest, oidc: OidcSettings) -> CompletedFlow:
    """Exchange the code of a callback for the user's claims."""
    provider = _Provider(request, oidc)
    state = statekit.unstash_state(
        request, provider_id=provider.sub_id, state_id=request.GET.get("state", "")
    )
    if state is None:
        raise errors.expired_error(get_public_url())
    if "error" in request.GET or "code" not in request.GET:
        raise errors.refused_error(oidc, request.GET.get("error", ""))
    with _translate_errors(oidc):
        claims = _fetch_claims(request, provider, state)
        identity = read_identity(claims, oidc.groups_claim)
    if has_group_overage(claims, oidc.groups_claim):
        raise errors.group_overage_error(oidc)
    return CompletedFlow(identity=identity, next_url=state["next"])


class _Provider(OpenIDConnectProvider):  # type: ignore[misc]  # allauth is untyped
    """The one provider, from the panel's settings instead of allauth's registry."""

    def __init__(self, request: HttpRequest, oidc: OidcSettings) -> None:
        app = SocialApp(
            provider=self.id,
            provider_id=oidc.issuer,
            name=oidc.name,
            client_id=oidc.client_id,
            secret=oidc.client_secret,
            settings={
                "server_url": oidc.issuer,
                "scope": oidc.scopes,
                "oauth_pkce_enabled": True,
                "token_auth_method": oidc.token_auth_method,
            },
        )
        super().__init__(request, app=app)
        self.oidc, self.adapter = oidc, _Adapter(request, self)

    def get_oauth2_adapter(self, _request: HttpRequest) -> _Adapter:
        return self.adapter


class _Adapter(OpenIDConnectOAuth2Adapter):  # type: ignore[misc]  # allauth is untyped
    """Checks the discovery document, and never takes a URL from the Host header."""

    def __init__(self, request: HttpRequest, provider: _Provider) -> None:
        super().__init__(request, provider.sub_id)
        self._provider = provider

    def get_provider(self) -> _Provider:
        return self._provider

    def get_callback_url(self, *_: object) -> str:
        return get_public_url() + reverse("oidc_callback")

    @cached_property
    def openid_config(self) -> dict[str, Any]:
        config: dict[str, Any] = super().openid_config
        if missing := [
            name for name in ("issuer", *_ENDPOINTS) if not config.get(name)
        ]:
            raise OAuth2Error(f"The provider's configuration has no {missing[0]}")
        if config["issuer"].rstrip("/") != self.provider_id:
            raise OAuth2Error(f"The provider's issuer is {config['issuer']}")
        for name in filter(config.get, (*_ENDPOINTS, _USERINFO)):
            if not is_secure_url(config[name]):
                raise OAuth2Error(f"The provider's {name} does not use https")
        return config

    def get_access_token_data(
        self, request: HttpRequest, app: SocialApp, client: Any, **options: str
    ) -> Any:
        """Exchange the code, with the other authentication method if one is refused.

        The discovery document lists the provider's methods, but not which of them the
        client is registered for. Providers do not agree on the error for a wrong one.
        """
        try:
            return super().get_access_token_data(request, app, client, **options)
        except OAuth2Error:
            if not self._provider.oidc.token_auth_method:
                client.basic_auth = not client.basic_auth
                with suppress(OAuth2Error):  # the first error is reported
                    return super().get_access_token_data(
                        request, app, client, **options
                    )
            raise

    def read_id_token(self, token: str) -> dict[str, Any]:
        oidc, issuer = self._provider.oidc, self.openid_config["issuer"]
        return validate_id_token(token, oidc, issuer=issuer, keys=self._keys)

    def fetch_userinfo(self, access_token: str) -> dict[str, Any] | None:
        """Return the claims, signed or not; None if the provider has no endpoint."""
        if not (url := self.openid_config.get(_USERINFO)):
            return None
        response = _get(url, Authorization=f"Bearer {access_token}")
        content_type = response.headers.get("Content-Type", "")
        if content_type.partition(";")[0].strip().lower() != "application/jwt":
            return dict(response.json())
        oidc, issuer = self._provider.oidc, self.openid_config["issuer"]
        token = response.content.decode().strip()
        return validate_userinfo(token, oidc, issuer=issuer, keys=self._keys)

    @cached_property
    def _keys(self) -> list[dict[str, Any]]:
        return list(_get(self.openid_config["jwks_uri"]).json().get("keys", []))


def _get(url: str, **headers: str) -> requests.Response:
    with get_adapter().get_requests_session() as session:
        response: requests.Response = session.get(url, headers=headers)
    response.raise_for_status()
    return response


def _fetch_claims(
    request: HttpRequest, provider: _Provider, state: dict[str, Any]
) -> dict[str, object]:
    adapter, app = provider.get_oauth2_adapter(request), provider.app
    client = adapter.get_client(request, app)
    tokens = adapter.get_access_token_data(
        request, app, client, pkce_code_verifier=state["pkce_code_verifier"]
    )
    if not tokens.get("id_token"):
        raise OAuth2Error("The provider sent no ID token")
    id_token = adapter.read_id_token(tokens["id_token"])
    if id_token.get("nonce") != state["data"]:
        raise OAuth2Error("The ID token has another login's nonce")
    if (userinfo := adapter.fetch_userinfo(tokens["access_token"])) is None:
        return id_token
    if id_token["sub"] != userinfo.get("sub"):
        raise OAuth2Error("The ID token and the UserInfo response name different users")
    return {**id_token, **userinfo}


@contextmanager
def _translate_errors(oidc: OidcSettings) -> Iterator[None]:
    try:
        yield
    except (requests.ConnectionError, requests.Timeout) as error:
        raise errors.unreachable_error(oidc) from error
    except _INVALID_RESPONSE as error:
        raise errors.invalid_response_error(oidc) from error
