"""Obtain and try the credentials of the panel's accounts."""

import io
from contextlib import suppress

from django.test import Client

from clusters.actions import Actor
from clusters.actions.accounts.oidc_accounts import admit_identity
from clusters.core.errors import PanelError
from clusters.core.oidc import Identity, OidcSettings
from clusters.management.remote.catalog import load_remote_command
from clusters.models import ApiToken
from clusters.models.api_token import KEY_LENGTH
from clusters.models.operation import Via

OIDC = OidcSettings(
    issuer="https://id.example.org",
    client_id="panel",
    client_secret="secret",
    name="Example",
    scopes=("openid",),
    groups_claim="groups",
    admin_groups=frozenset({"admins"}),
    operator_groups=frozenset({"oncall"}),
    viewer_groups=frozenset(),
)


def key_of(token):
    return token[:KEY_LENGTH]


def row_of(token):
    return ApiToken.objects.get(token_key=key_of(token))


def rest(token, method, path, body=None):
    send = getattr(Client(headers={"Authorization": f"Bearer {token}"}), method)
    return send(f"/api/v1/{path}", body, content_type="application/json")


def works(token):
    status = rest(token, "get", "me/").status_code
    assert status in {200, 401}
    return status == 200


def make_token(maker, name, **body):
    """Create a token with another one, over REST."""
    return rest(maker, "post", "api-tokens/", {"name": name, **body}).json()["token"]


def run_remotely(token, name, *arguments):
    """Return the output of a command that runs as for a remote client."""
    command, out, row = load_remote_command(name), io.StringIO(), row_of(token)
    command.actor = Actor(user=row.user, via=Via.COMMAND, token=row)
    options = vars(command.create_parser("etcdpanel", name).parse_args(arguments))
    with suppress(SystemExit):
        command.execute(**options | {"stdout": out, "stderr": out})
    return out.getvalue().strip()


def single_sign_on(name, *groups):
    """Return the user whom a provider has verified, or None if the panel refuses them.

    tests/web/accounts/test_oidc.py has the exchange with a real provider.
    """
    identity = Identity(subject=name, name=name, groups=frozenset(groups))
    with suppress(PanelError):
        return admit_identity(Actor(user=None, via=Via.FORM), OIDC, identity)
    return None
