"""Root URL configuration: web pages, the admin site and the REST API."""

from django.contrib import admin
from django.contrib.auth import views as auth
from django.contrib.auth.decorators import login_not_required
from django.urls import include, path
from django.views.i18n import set_language

from clusters.api.views.discovery_url import NewDiscoveryUrlAlias
from clusters.api.views.prometheus import Metrics
from clusters.web.accounts import oidc, second_factor
from clusters.web.accounts.account import ChangePassword, SetPassword
from clusters.web.accounts.login import AdminLogin, Login, login_code
from etcdpanel import __version__
from etcdpanel.health import healthz

# Done here instead of at Django startup: workers and commands need no admin site, and
# it imports nearly all of the panel.
admin.autodiscover()
admin.site.login = AdminLogin.as_view()  # type: ignore[method-assign, assignment]

accounts = [
    path("login/", Login.as_view(), name="login"),
    path("login/code/", login_code, name="login_code"),
    path("oidc/login/", oidc.oidc_login, name="oidc_login"),
    path("oidc/callback/", oidc.oidc_callback, name="oidc_callback"),
    path("logout/", auth.LogoutView.as_view(), name="logout"),
    path("password/", ChangePassword.as_view(), name="password_change"),
    path(
        "password/done/",
        auth.PasswordChangeDoneView.as_view(),
        name="password_change_done",
    ),
    path("set-password/<uidb64>/<token>/", SetPassword.as_view(), name="set_password"),
    path("second-factor/", second_factor.set_up, name="second_factor_set_up"),
    path("second-factor/remove/", second_factor.remove, name="second_factor_remove"),
    path(
        "second-factor/recovery-codes/",
        second_factor.renew_codes,
        name="recovery_codes_renew",
    ),
    path(
        "second-factor/reset/<int:user_id>/",
        second_factor.reset,
        name="second_factor_reset",
    ),
]

urlpatterns = [
    path("healthz", healthz, name="healthz"),
    path("metrics", Metrics.as_view(panel_version=__version__), name="metrics"),
    path("i18n/setlang/", login_not_required(set_language), name="set_language"),
    path("accounts/", include(accounts)),
    path("admin/", admin.site.urls),
    # The public discovery service's path, so that a script only has to change the host.
    path("new", NewDiscoveryUrlAlias.as_view()),
    path("new/", NewDiscoveryUrlAlias.as_view()),
    path("api/v1/", include("clusters.api.urls")),
    path("", include("clusters.web.urls")),
]

# API clients get their error format even if no view is reached.
handler400 = "clusters.api.error_handlers.bad_request"
handler500 = "clusters.api.error_handlers.server_error"
