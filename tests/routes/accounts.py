"""Routes of logins, users, API tokens and the audit log."""

# fmt: off
from tests.routes import given

from tests.routes.rows import (  # isort: skip
    ADMIN, ANONYMOUS, CANARY, LATER_STEP, UNAUDITED, VIEWER, Token, delete, form, get,
    patch, post, section,
)

_LOGIN = {"username": "root", "password": CANARY}

row = section("accounts/")
row("login/", form(ANONYMOUS, "session.login", _LOGIN))
row("login/code/", form(ANONYMOUS, LATER_STEP))
row("oidc/login/", post(ANONYMOUS, LATER_STEP))
row("oidc/callback/", get(ANONYMOUS))
row("second-factor/", form(VIEWER, LATER_STEP))
row("second-factor/remove/", form(VIEWER, LATER_STEP))
row("second-factor/recovery-codes/", form(VIEWER, LATER_STEP))
row("second-factor/reset/<int:user_id>/",
    form(ADMIN, "second_factor.reset", prepare=given.with_second_factor))
row("logout/", post(VIEWER, "session.logout"))
row("password/", form(VIEWER, "user.set_password"))
row("password/done/", get(VIEWER))
row("set-password/<uidb64>/<token>/", form(ANONYMOUS, LATER_STEP))

row = section()
# These two set a cookie of the browser.
row("i18n/setlang/", form(ANONYMOUS, UNAUDITED))
row("theme/", post(ANONYMOUS, UNAUDITED))
row("help/", get(VIEWER))
row("help/<path:path>", get(VIEWER))
row("account/", get(VIEWER))
row("account/tokens/new/", form(VIEWER, "api_token.create", {"name": "b", "days": 90}))
row("account/tokens/<slug:key>/revoke/", form(VIEWER, "api_token.revoke"))
row("users/", get(ADMIN))
row("users/new/", form(ADMIN, "user.create"))
row("users/<int:user_id>/", form(ADMIN, "user.change", {"name": "renamed"}))
row("users/<int:user_id>/password/", post(ADMIN, "user.issue_password_link"))
row("users/<int:user_id>/delete/", form(ADMIN, "user.delete", {"confirm": "app"}))
row("audit/", get(VIEWER))

row = section("api/v1/", token=Token.REFUSED)
row("users/", get(ADMIN), post(ADMIN, "user.create", {"name": "new"}))
row("users/<str:user>/", get(ADMIN),
    patch(ADMIN, "user.change", {"role": "look"}),
    delete(ADMIN, "user.delete", query="?confirm=app"))
row("users/<str:user>/password-link/", post(ADMIN, "user.issue_password_link"))
row("api-tokens/", get(VIEWER), post(VIEWER, "api_token.create", {"name": "ci"}))
row("api-tokens/<str:key>/", get(VIEWER), delete(VIEWER, "api_token.revoke"))

row = section("api/v1/", token=Token.FILTERED)
row("audit/", get(VIEWER))
row("audit/export/", get(VIEWER))
row("me/", get(VIEWER))
