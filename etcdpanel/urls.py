"""Root URL configuration: web pages, the admin site and the REST API."""

from django.contrib import admin
from django.contrib.auth import views as auth
from django.contrib.auth.decorators import login_not_required
from django.urls import include, path
from django.views.i18n import set_language

from clusters.api.views.discovery_url import NewDiscoveryUrlAlias
from clusters.api.views.prometheus import Metrics
from clusters.web.accounts.account import SetPassword
from etcdpanel import __version__
from etcdpanel.health import healthz

# Done here instead of at Django startup: workers and commands need no admin site, and
# it imports nearly all of the panel.
admin.autodiscover()

accounts = [
    path("login/", auth.LoginView.as_view(), name="login"),
    path("logout/", auth.LogoutView.as_view(), name="logout"),
    path("password/", auth.PasswordChangeView.as_view(), name="password_change"),
    path(
        "password/done/",
        auth.PasswordChangeDoneView.as_view(),
        name="password_change_done",
    ),
    path("set-password/<uidb64>/<token>/", SetPassword.as_view(), name="set_password"),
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
