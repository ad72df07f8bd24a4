"""Django settings, read from the environment with safe defaults.

docs/reference/settings.md explains each variable; a test compares the two.
"""

from datetime import timedelta

from django.utils.translation import gettext_lazy as _

from clusters.core.byte_order import without_mark
from clusters.private_cas import accept_private_cas
from etcdpanel import (
    __version__,
    allowed_hosts,
    database,
    env,
    home,
    installation,
    invocation,
    logs,
    oidc_settings,
)
from etcdpanel.celery import app as celery_app  # so that `.delay` finds its app
from etcdpanel.celery_settings import *  # noqa: F403  # as Django wants them: all here

__all__ = ["celery_app"]

BASE_DIR = home.ROOT
HOME = home.from_environment()
HTTPS = env.boolean("ETCDPANEL_HTTPS", default=False)
PORT = env.integer("ETCDPANEL_PORT", default=8000, least=1, maximum=65535)
BIND = env.text("ETCDPANEL_BIND", default="127.0.0.1")
DEBUG = env.boolean("ETCDPANEL_DEBUG", default=False)
FORWARD_COMMANDS = env.boolean("ETCDPANEL_FORWARD_COMMANDS", default=True)

# Settings read by the engine

PANEL_VERSION = __version__
PANEL_HOME = HOME.path
PANEL_ETCD_IMAGE = env.text("ETCDPANEL_ETCD_IMAGE", default="quay.io/coreos/etcd")
PANEL_DNS_IMAGE = env.text("ETCDPANEL_DNS_IMAGE", default="coredns/coredns:1.15.0")
PANEL_PUBLIC_DISCOVERY_URL = env.text(
    "ETCDPANEL_PUBLIC_DISCOVERY_URL", default="https://discovery.etcd.io"
)
PANEL_ETCD_DIRS = env.folders("ETCDPANEL_ETCD_DIRS")
PANEL_ETCD_RELEASES = env.address(
    "ETCDPANEL_ETCD_RELEASES",
    default="https://github.com/etcd-io/etcd/releases/download",
)
PANEL_LEASE_SECONDS = env.integer(
    "ETCDPANEL_LEASE_SECONDS", default=30, least=2, maximum=3600
)
PANEL_BOOTSTRAP_SECONDS = env.integer(
    "ETCDPANEL_BOOTSTRAP_SECONDS", default=60, least=1, maximum=3600
)
PANEL_WORKER_NAME = env.label("ETCDPANEL_WORKER_NAME")
PANEL_WORKER_THREADS = env.integer(
    "ETCDPANEL_WORKER_THREADS", default=8, least=1, maximum=64
)
PANEL_METRICS_INTERVAL = env.integer(
    "ETCDPANEL_METRICS_INTERVAL", default=30, least=1, maximum=3600
)
PANEL_SNAPSHOTS_GB = env.integer(
    "ETCDPANEL_SNAPSHOTS_GB", default=20, least=1, maximum=1_000_000
)
PANEL_AUDIT_DAYS = env.integer(
    "ETCDPANEL_AUDIT_DAYS", default=365, least=1, maximum=36_500
)
PANEL_MEMORY_SOCKET = ""  # the fake backend's; only tests set it

# How the panel was started, for the advice on its pages

PANEL_COMMAND = invocation.find_program()
PANEL_STARTED_BY = env.text(installation.STARTED_BY_VARIABLE)
PANEL_WORKER_COMMAND = installation.format_service_command(PANEL_STARTED_BY, "worker")
PANEL_REDIS_COMMAND = installation.format_service_command(PANEL_STARTED_BY, "redis")
PANEL_HAS_OWN_REDIS = env.has_secret("ETCDPANEL_REDIS_URL")
PANEL_IN_CONTAINER = installation.IS_CONTAINER

# Allowed hosts and proxies

ALLOWED_HOSTS = allowed_hosts.hosts_for_bind(BIND) + env.names(
    "ETCDPANEL_ALLOWED_HOSTS"
)
CSRF_TRUSTED_ORIGINS = env.names("ETCDPANEL_TRUSTED_ORIGINS")
# HTTPS implies a reverse proxy, by default on this machine.
PANEL_TRUSTED_PROXIES = env.names("ETCDPANEL_TRUSTED_PROXIES") or (
    ["127.0.0.1", "::1"] if HTTPS else []
)
# The start of the links in notifications.
PANEL_PUBLIC_URL = env.address("ETCDPANEL_PUBLIC_URL", default="") or (
    allowed_hosts.default_public_url(
        CSRF_TRUSTED_ORIGINS,
        env.names("ETCDPANEL_ALLOWED_HOSTS"),
        BIND,
        PORT,
        is_https=HTTPS,
    )
)

# Secrets

# Data may be encrypted with a key that begins with the mark of its file.
SECRET_KEY = env.secret("ETCDPANEL_SECRET_KEY", keeps_mark=True)
if not SECRET_KEY and HTTPS:
    env.raise_invalid(
        "ETCDPANEL_SECRET_KEY (or ETCDPANEL_SECRET_KEY_FILE) must be set when "
        "ETCDPANEL_HTTPS is True: every web, worker and beat process shares it"
    )
PANEL_SECRET_KEY_FILE = None if SECRET_KEY else HOME.secret_key
SECRET_KEY = SECRET_KEY or home.get_or_create_secret(HOME.secret_key)
_fallbacks = env.secret("ETCDPANEL_SECRET_KEY_FALLBACKS", keeps_mark=True)
SECRET_KEY_FALLBACKS = list(
    dict.fromkeys(_fallbacks.split() + without_mark(_fallbacks).split())
)
# These only decrypt. Unlike fallbacks, they keep no session valid.
PANEL_PREVIOUS_KEYS_FILE = HOME.previous_keys
PANEL_PREVIOUS_KEYS = home.read_lines(HOME.previous_keys)
PANEL_LOCK_FILE = HOME.lock
PANEL_MANUAL = installation.MANUAL

# Django

ROOT_URLCONF = "etcdpanel.urls"
ASGI_APPLICATION = "etcdpanel.asgi.application"
# Short on purpose: each app costs start-up time and memory in four processes.
INSTALLED_APPS = [
    "django.contrib.admin.apps.SimpleAdminConfig",
    "django.contrib.auth",
    "django.contrib.contenttypes",
    "django.contrib.sessions",
    "django.contrib.messages",
    "django.contrib.staticfiles",
    "rest_framework",
    "drf_spectacular",
    "knox",
    "axes",
    # Only their models. Neither allauth's URLs nor its provider apps are installed:
    # those import requests, PyJWT and fido2.
    "allauth.account",
    "allauth.socialaccount",
    "allauth.mfa",
    "clusters",
]
MIDDLEWARE = [
    "django.middleware.security.SecurityMiddleware",
    "django.middleware.csp.ContentSecurityPolicyMiddleware",
    "etcdpanel.static.StaticFiles",
    "etcdpanel.headers.NoStore",
    "etcdpanel.admission.Admission",
    "django.contrib.sessions.middleware.SessionMiddleware",
    "django.middleware.locale.LocaleMiddleware",
    "clusters.web.message_markup.MarkMessages",
    "django.middleware.common.CommonMiddleware",
    "django.middleware.csrf.CsrfViewMiddleware",
    "django.contrib.auth.middleware.AuthenticationMiddleware",
    # Deny by default: a view that forgets to require a login is still protected.
    "django.contrib.auth.middleware.LoginRequiredMiddleware",
    "django.contrib.messages.middleware.MessageMiddleware",
    "django.middleware.clickjacking.XFrameOptionsMiddleware",
    "clusters.web.audit.middleware.AuditMiddleware",
    "allauth.account.middleware.AccountMiddleware",
    "clusters.web.accounts.middleware.RequireSecondFactor",
    "etcdpanel.throttling.PasswordAttempts",
    "axes.middleware.AxesMiddleware",
]
TEMPLATES = [
    {
        "BACKEND": "django.template.backends.django.DjangoTemplates",
        "DIRS": [installation.TEMPLATES],
        "APP_DIRS": True,
        "OPTIONS": {
            "context_processors": [
                "django.template.context_processors.request",
                "django.template.context_processors.i18n",
                "django.contrib.auth.context_processors.auth",
                "django.contrib.messages.context_processors.messages",
                "clusters.web.context_processors.role",
            ],
            # Registered explicitly, so that the template tags can live in the web
            # layer.
            "libraries": {"panel": "clusters.web.tags"},
        },
    }
]
# The panel has its own token model; knox's migrations would also create knox's.
MIGRATION_MODULES = {"knox": None}
DATA_UPLOAD_MAX_MEMORY_SIZE = 1024 * 1024

USE_TZ = True
TIME_ZONE = "UTC"
FORMAT_MODULE_PATH = "etcdpanel.formats"
LANGUAGE_CODE = "en"
LANGUAGES = [("en", _("English")), ("zh-hans", _("Simplified Chinese"))]
LOCALE_PATHS = [BASE_DIR / "clusters" / "locale"]

STATIC_URL = "/static/"
STATIC_ROOT = HOME.static
STORAGES = {
    "default": {"BACKEND": "django.core.files.storage.FileSystemStorage"},
    "staticfiles": {"BACKEND": "etcdpanel.styles.Storage"},
}
STATICFILES_FINDERS = [
    "django.contrib.staticfiles.finders.AppDirectoriesFinder",
    "etcdpanel.styles.BundleFinder",
]
WHITENOISE_ALLOW_ALL_ORIGINS = False

# Database

DATABASES = {
    "default": database.from_url(
        env.secret("ETCDPANEL_DATABASE_URL", default=f"sqlite:///{HOME.database}")
    )
}

# Login

AUTHENTICATION_BACKENDS = [
    "etcdpanel.throttling.Backend",
    "clusters.admin.permissions.ViewerBackend",
    "clusters.web.accounts.backends.OidcOnlyBackend",
    "django.contrib.auth.backends.ModelBackend",
]
# By user name and address together: nobody can lock a user out from elsewhere.
AXES_LOCKOUT_PARAMETERS = [["username", "ip_address"]]
AXES_FAILURE_LIMIT = 5
AXES_COOLOFF_TIME = timedelta(minutes=15)
AXES_RESET_ON_SUCCESS = True
AXES_RESET_COOL_OFF_ON_FAILURE_DURING_LOCKOUT = False
AXES_CLIENT_IP_CALLABLE = "etcdpanel.throttling.client_address"
AXES_LOCKOUT_CALLABLE = "etcdpanel.throttling.locked_out"
# Axes stores the posted form, without "password" and these.
AXES_SENSITIVE_PARAMETERS = [
    *("old_password", "new_password1", "new_password2", "csrfmiddlewaretoken"),
    *("code", "setup"),
]
AXES_DISABLE_ACCESS_LOG = True  # a row for each successful login, never deleted
AXES_ENABLE_ADMIN = False
LOGIN_URL = LOGOUT_REDIRECT_URL = "login"
LOGIN_REDIRECT_URL = "/"
_PASSWORDS = "django.contrib.auth.password_validation"
AUTH_PASSWORD_VALIDATORS = [
    {"NAME": f"{_PASSWORDS}.UserAttributeSimilarityValidator"},
    {"NAME": f"{_PASSWORDS}.MinimumLengthValidator", "OPTIONS": {"min_length": 12}},
    {"NAME": f"{_PASSWORDS}.CommonPasswordValidator"},
]
SESSION_COOKIE_AGE = int(timedelta(hours=12).total_seconds())
SESSION_COOKIE_HTTPONLY = CSRF_COOKIE_HTTPONLY = LANGUAGE_COOKIE_HTTPONLY = True
# `__Host-` and Secure need TLS; on plain http, a browser would drop the cookie.
SESSION_COOKIE_SECURE = CSRF_COOKIE_SECURE = LANGUAGE_COOKIE_SECURE = HTTPS
SESSION_COOKIE_NAME = "__Host-sessionid" if HTTPS else "sessionid"
CSRF_COOKIE_NAME = "__Host-csrftoken" if HTTPS else "csrftoken"
LANGUAGE_COOKIE_SAMESITE = "Lax"

# Single sign-on and second factor

PANEL_OIDC = oidc_settings.from_environment()
SOCIALACCOUNT_REQUESTS_TIMEOUT = 3  # seconds, to connect and between two reads
PANEL_REQUIRE_SECOND_FACTOR = env.choice(
    "ETCDPANEL_REQUIRE_SECOND_FACTOR", default="off", choices=("off", "admins", "all")
)
MFA_ADAPTER = "clusters.models.secrets.second_factor.MfaAdapter"
MFA_TOTP_ISSUER = "etcdpanel"
MFA_TOTP_TOLERANCE = 1  # also the previous and the next code, for clocks that drift
MFA_RECOVERY_CODE_DIGITS = 12

# Headers

SECURE_SSL_REDIRECT = HTTPS
SECURE_REDIRECT_EXEMPT = [r"^healthz$"]
# HSTS applies to everything the host serves, so subdomains are opt-in.
_HSTS_LEVELS = ("off", "host", "subdomains", "preload")
HSTS = env.choice("ETCDPANEL_HSTS", default="host", choices=_HSTS_LEVELS)
SECURE_HSTS_SECONDS = 365 * 24 * 3600 if HTTPS and HSTS != "off" else 0
SECURE_HSTS_PRELOAD = HSTS == "preload"
SECURE_HSTS_INCLUDE_SUBDOMAINS = SECURE_HSTS_PRELOAD or HSTS == "subdomains"
SILENCED_SYSTEM_CHECKS = ["security.W005", "security.W021"]  # suggest stricter HSTS
accept_private_cas()  # also those without a key usage, in outgoing connections
X_FRAME_OPTIONS = "DENY"
SECURE_CSP = {
    "default-src": ["'self'"],
    "script-src": ["'self'"],
    "img-src": ["'self'", "data:"],  # icons inside the style sheet
    "object-src": ["'none'"],
    "base-uri": ["'none'"],
    "frame-ancestors": ["'none'"],
    "form-action": ["'self'"],
}

# REST

REST_FRAMEWORK = {
    "DEFAULT_AUTHENTICATION_CLASSES": [
        "knox.auth.TokenAuthentication",
        "rest_framework.authentication.SessionAuthentication",
    ],
    "DEFAULT_PERMISSION_CLASSES": ["rest_framework.permissions.IsAuthenticated"],
    "DEFAULT_RENDERER_CLASSES": ["rest_framework.renderers.JSONRenderer"],
    "DEFAULT_PARSER_CLASSES": ["rest_framework.parsers.JSONParser"],
    "DEFAULT_SCHEMA_CLASS": "drf_spectacular.openapi.AutoSchema",
    "EXCEPTION_HANDLER": "clusters.api.errors.handle",
    # Per user and web process; against runaway scripts.
    "DEFAULT_THROTTLE_RATES": {"change": "120/min", "check": "120/min"},
    "URL_FORMAT_OVERRIDE": None,  # use Accept; `format` is a parameter
}
KNOX_TOKEN_MODEL = "clusters.ApiToken"  # noqa: S105  # a model, not a password
REST_KNOX = {
    "AUTH_HEADER_PREFIX": "Bearer",
    "TOKEN_TTL": timedelta(days=365),
    "TOKEN_PREFIX": "pnl_",  # makes leaked tokens searchable
}
SPECTACULAR_SETTINGS = {
    "TITLE": "etcdpanel",
    "DESCRIPTION": "Create and operate etcd clusters.",
    "VERSION": "1",
    "OAS_VERSION": "3.1.0",
    "SERVE_INCLUDE_SCHEMA": False,
    "SERVE_PERMISSIONS": ["rest_framework.permissions.IsAuthenticated"],
    "COMPONENT_SPLIT_REQUEST": True,
    "COMPONENT_SPLIT_PATCH": False,  # PATCH keeps its required fields
    "ENUM_GENERATE_CHOICE_DESCRIPTION": False,
}

_LEVELS = ("DEBUG", "INFO", "WARNING", "ERROR")
LOGGING = logs.build_config(
    env.choice("ETCDPANEL_LOG_LEVEL", default="INFO", choices=_LEVELS)
)
