"""Role matrix: the minimum role for every URL and HTTP method.

URLs come from the URL configuration, so a new one fails here until it has an entry.
tests/web/test_token_matrix.py applies the same entries to limited API tokens.
"""

import json
import re
import uuid
from dataclasses import dataclass, field
from http import HTTPStatus

import pytest
from django.core.cache import cache
from django.test import Client
from django.urls import URLResolver, get_resolver

from clusters import actions
from clusters.core.old_names import OLD_ROUTES
from clusters.models import (
    Cluster,
    DiscoveryToken,
    Operation,
    Restriction,
    Silence,
    Snapshot,
    Store,
)
from tests import builders
from tests.web.test_old_paths import RENAMED_PAGES

# Roles in ascending order; each may do everything that the earlier ones may.
ROLE_LABELS = ("nobody", "may look", "may change", "superuser")
ANONYMOUS, VIEWER, OPERATOR, ADMIN = range(4)

UNSAFE = ("post", "put", "patch", "delete")
SAMPLE_UUID = uuid.UUID(int=1)
SAMPLES = {
    "name": "a",
    "member": "etcd1",
    "user": "app",
    "role": "app",
    "operation_id": SAMPLE_UUID,
    "check_id": SAMPLE_UUID,
    "run_id": SAMPLE_UUID,
    "rollout_id": SAMPLE_UUID,
    "token_id": SAMPLE_UUID,
    "channel_id": SAMPLE_UUID,
    "channel": "on-call",
    "snapshot_id": SAMPLE_UUID,
    "alert_id": SAMPLE_UUID,
    "silence_id": SAMPLE_UUID,
    "rule": "slow_disk",
    "user_id": 1,
    "form": "compose",
    "file": "compose.yml",
    "key": "pnl_0123456789a",
    "serial": "1f",
    "file_id": SAMPLE_UUID.hex,
    "code": "no_offsite_backup",
    "uidb64": "MQ",
    "token": "abc-def",
}


@dataclass(frozen=True)
class Probe:
    """Minimum role plus valid request data, so that only permissions cause a
    rejection.
    """

    least: int
    body: dict = field(default_factory=dict)
    query: str = ""


READ = {"get": VIEWER}
POST = {"post": OPERATOR}
FORM = {"get": OPERATOR, "post": OPERATOR}
PREVIEW = {"get": VIEWER, "post": OPERATOR}
USERS = {"get": ADMIN, "post": ADMIN}
CLUSTER = {"name": "a", "size": 3, "hosts": "docker"}
FILE = "services: {etcd1: {image: quay.io/coreos/etcd:v3.6.17}}"
IMPORT = {"compose": FILE, "name": "a"}

# Actions on one operation.
OPERATION_ACTIONS = ("cancel", "pause", "resume", "take-back", "retry", "dismiss")
# Actions applied to all members of a cluster in turn.
ROLLING_ACTIONS = (
    *("restart", "compact", "defragment", "clear-alarms", "free-space"),
    *("upgrade", "downgrade", "enable-tls", "rotate-ca"),
)
MATRIX = {
    "healthz": {
        "get": ANONYMOUS,
        "post": ANONYMOUS,
        "put": ANONYMOUS,
        "delete": ANONYMOUS,
    },
    "i18n/setlang/": {"get": ANONYMOUS, "post": ANONYMOUS},
    "theme/": {"post": ANONYMOUS},
    # Own account
    "accounts/login/": {"get": ANONYMOUS, "post": ANONYMOUS},
    "accounts/login/code/": {"get": ANONYMOUS, "post": ANONYMOUS},
    "accounts/oidc/login/": {"post": ANONYMOUS},
    "accounts/oidc/callback/": {"get": ANONYMOUS},
    "accounts/second-factor/": {"get": VIEWER, "post": VIEWER},
    "accounts/second-factor/remove/": {"get": VIEWER, "post": VIEWER},
    "accounts/second-factor/recovery-codes/": {"get": VIEWER, "post": VIEWER},
    "accounts/second-factor/reset/<int:user_id>/": USERS,
    "accounts/logout/": {"post": VIEWER},
    "accounts/password/": {"get": VIEWER, "post": VIEWER},
    "accounts/password/done/": READ,
    "accounts/set-password/<uidb64>/<token>/": {"get": ANONYMOUS, "post": ANONYMOUS},
    "account/": READ,
    "account/tokens/new/": {"get": VIEWER, "post": VIEWER},
    "account/tokens/<slug:key>/revoke/": {"get": VIEWER, "post": VIEWER},
    # Users
    "users/": {"get": ADMIN},
    "users/new/": USERS,
    "users/<int:user_id>/": USERS,
    "users/<int:user_id>/password/": {"post": ADMIN},
    "users/<int:user_id>/delete/": USERS,
    # Clusters
    "": READ,
    "clusters/new/": {"get": VIEWER, "post": Probe(OPERATOR, CLUSTER)},
    "clusters/new/preview/": {"post": VIEWER},
    "clusters/new/check/": {"post": VIEWER},
    "clusters/new/check/<uuid:check_id>/": READ,
    "clusters/import/": {"get": VIEWER, "post": Probe(OPERATOR, IMPORT)},
    "connect-cluster/": FORM,
    "clusters/<slug:name>/connection/": FORM,
    "clusters/import/preview/": {"post": VIEWER},
    "clusters/<slug:name>/": READ,
    **{
        f"clusters/<slug:name>/{tab}/": READ
        for tab in ("members", "backups", "security", "activity", "settings")
    },
    "clusters/<slug:name>/metrics/": READ,
    "clusters/<slug:name>/logs/": {"get": OPERATOR},
    **{
        f"clusters/<slug:name>/keys/{page}": READ
        for page in ("", "watch/", "leases/", "space/")
    },
    "clusters/<slug:name>/keys/key/": {"get": OPERATOR},
    "clusters/<slug:name>/keys/download/": {"get": OPERATOR},
    **{
        f"clusters/<slug:name>/keys/{form}/": FORM
        for form in (
            "new",
            "edit",
            "delete",
            "delete-prefix",
            "writes",
            "import",
            "copy",
            "delete-selected",
            "import/<slug:file_id>",
        )
    },
    "rollouts/": READ,
    "rollouts/upgrade/": FORM,
    "rollouts/<uuid:rollout_id>/": {"get": VIEWER, "post": OPERATOR},
    "maintenance-window/": FORM,
    "clusters/<slug:name>/maintenance-window/": FORM,
    "clusters/<slug:name>/auto-defragment/": FORM,
    "api/v1/apply/": {
        "post": Probe(
            OPERATOR, {"clusters": [{"name": "a", "snapshots": {"hours": 5}}]}
        )
    },
    "api/v1/apply/schema/": READ,
    "api/v1/upgrades/": {"post": Probe(OPERATOR, {"clusters": ["a"]})},
    "api/v1/rollouts/": READ,
    "api/v1/rollouts/<uuid:rollout_id>/": {
        "get": VIEWER,
        "post": Probe(OPERATOR, {"command": "pause"}),
    },
    **{
        f"api/v1/{owner}maintenance-window/": {
            "get": VIEWER,
            "put": Probe(OPERATOR, {"start": "1:00", "end": "2:00"}),
            "delete": OPERATOR,
        }
        for owner in ("", "clusters/<str:name>/")
    },
    "api/v1/clusters/<str:name>/auto-defragment/": {
        "get": VIEWER,
        "put": Probe(OPERATOR, {"enabled": False}),
    },
    "clusters/<slug:name>/keys/pane/": {"get": OPERATOR},
    "clusters/<slug:name>/keys/search/": {
        "get": VIEWER,
        "post": Probe(VIEWER, {"name": "a"}),
    },
    "clusters/<slug:name>/export/<slug:form>/": READ,
    "clusters/<slug:name>/export/<slug:form>/<str:file>": READ,
    "clusters/<slug:name>/delete/": FORM,
    "clusters/<slug:name>/automatic-repair/": POST,
    "clusters/<slug:name>/replace-after/": POST,
    "clusters/<slug:name>/free-space-days/": POST,
    "clusters/<slug:name>/resize/": PREVIEW,
    "clusters/<slug:name>/spread/": PREVIEW,
    "clusters/<slug:name>/members/<str:member>/move/": PREVIEW,
    "clusters/<slug:name>/sync-members/": PREVIEW,
    **{
        f"clusters/<slug:name>/{action}/": PREVIEW
        for action in (*ROLLING_ACTIONS, "options")
    },
    "clusters/<slug:name>/members/add/": PREVIEW,
    **{
        f"clusters/<slug:name>/members/<str:member>/{action}/": PREVIEW
        for action in ("replace", "remove", "move-leader", "stop", "start", "restart")
    },
    "clusters/<slug:name>/checkup/<slug:code>/dismiss/": POST,
    "clusters/<slug:name>/checkup/<slug:code>/restore/": POST,
    "clusters/<slug:name>/adopt/": POST,
    "clusters/<slug:name>/take-over/": {"get": ADMIN, "post": ADMIN},
    "clusters/<slug:name>/accept-id/": POST,
    "clusters/<slug:name>/maintenance/": FORM,
    "clusters/<slug:name>/ca.crt": READ,
    "clusters/<slug:name>/server-names/": FORM,
    "clusters/<slug:name>/certificates/new/": FORM,
    "clusters/<slug:name>/certificates/<slug:serial>/revoke/": FORM,
    "clusters/<slug:name>/auth/": READ,
    **{f"clusters/<slug:name>/{way}-auth/": FORM for way in ("enable", "disable")},
    **{
        f"clusters/<slug:name>/auth/{action}{subject}/": FORM
        for action in ("", "add-", "remove-")
        for subject in ("user", "role")
    },
    "clusters/<slug:name>/credentials/": FORM,
    "clusters/<slug:name>/credentials/remove/": POST,
    # Snapshots
    "clusters/<slug:name>/snapshots/take/": POST,
    "clusters/<slug:name>/snapshots/schedule/": FORM,
    "clusters/<slug:name>/snapshots/point-in-time/": FORM,
    "clusters/<slug:name>/changes/": READ,
    "clusters/<slug:name>/restore-keys/": FORM,
    "clusters/<slug:name>/restore-keys/diff/": {"get": OPERATOR},
    "snapshots/<uuid:snapshot_id>/restore-keys/": {"get": OPERATOR},
    "snapshots/": READ,
    "snapshots/upload/": FORM,
    "snapshots/<uuid:snapshot_id>/pin/": POST,
    "snapshots/<uuid:snapshot_id>/delete/": FORM,
    "snapshots/<uuid:snapshot_id>/verify/": POST,
    "snapshots/<uuid:snapshot_id>/restore/": FORM,
    "snapshots/<uuid:snapshot_id>/restore-commands/": READ,
    "snapshots/<uuid:snapshot_id>/fetch/": POST,
    "destinations/": READ,
    "destinations/new/": FORM,
    "destinations/<slug:name>/key/": FORM,
    "destinations/<slug:name>/check/": {"post": VIEWER},
    "destinations/<slug:name>/key-approval/": USERS,
    "destinations/<slug:name>/archive-approval/": USERS,
    "destinations/<slug:name>/remove/": FORM,
    "clusters/<slug:name>/undo-restore/": FORM,
    "clusters/<slug:name>/recover/": FORM,
    # Hosts and operations
    "hosts/": READ,
    "add-host/": USERS,
    "hosts/<slug:name>/": READ,
    "hosts/<slug:name>/edit/": USERS,
    "hosts/<slug:name>/remove/": USERS,
    "hosts/<slug:name>/check/": {"post": VIEWER},
    "hosts/<slug:name>/accept-key/": {"post": ADMIN},
    "hosts/<slug:name>/undrain/": {"post": ADMIN},
    "hosts/<slug:name>/accept-engine/": POST,
    "hosts/<slug:name>/drain/": {"get": VIEWER, "post": ADMIN},
    **dict.fromkeys(("audit/", "api/v1/audit/", "api/v1/audit/export/"), READ),
    "operations/": READ,
    "operations/<uuid:operation_id>/": READ,
    **{
        f"operations/<uuid:operation_id>/{action}/": POST
        for action in (
            "cancel",
            "pause",
            "resume",
            "roll-back-member",
            "retry",
            "dismiss",
        )
    },
    "operations/dismiss/": {"post": Probe(OPERATOR, {"newest": str(SAMPLE_UUID)})},
    # Notifications
    "channels/": {"get": ADMIN},
    "channels/new/": USERS,
    "channels/<uuid:channel_id>/": {"get": ADMIN},
    "channels/<uuid:channel_id>/edit/": USERS,
    "channels/<uuid:channel_id>/test/": {"post": ADMIN},
    "channels/<uuid:channel_id>/secret/": USERS,
    "channels/<uuid:channel_id>/remove/": USERS,
    "takeover/": {"get": VIEWER, "post": ADMIN},
    "heartbeat/": USERS,
    "heartbeat/remove/": {"post": ADMIN},
    "api/v1/me/": READ,
    "api/v1/users/": {"get": ADMIN, "post": Probe(ADMIN, {"name": "new"})},
    "api/v1/users/<str:user>/": {
        "get": ADMIN,
        "patch": ADMIN,
        "delete": Probe(ADMIN, query="?confirm=app"),
    },
    "api/v1/users/<str:user>/password-link/": {"post": ADMIN},
    "api/v1/api-tokens/": {"get": VIEWER, "post": Probe(VIEWER, {"name": "ci"})},
    "api/v1/api-tokens/<str:key>/": {"get": VIEWER, "delete": VIEWER},
    "api/v1/channels/": USERS,
    "api/v1/channels/<str:channel>/": {"get": ADMIN, "patch": ADMIN, "delete": ADMIN},
    "api/v1/channels/<str:channel>/test/": {"post": ADMIN},
    "api/v1/channels/<str:channel>/secret/": {"post": ADMIN},
    "api/v1/channels/<str:channel>/deliveries/": {"get": ADMIN},
    "api/v1/heartbeat/": {"get": ADMIN, "put": ADMIN, "delete": ADMIN},
    # Alerts
    **{f"alerts/{page}": READ for page in ("", "history/", "rules/", "silences/")},
    "alerts/rules/<slug:rule>/": FORM,
    "alerts/rules/<slug:rule>/reset/": POST,
    "alerts/silences/new/": FORM,
    "alerts/silences/<uuid:silence_id>/expire/": POST,
    # Discovery
    "stores/": READ,
    "stores/new/": {"get": VIEWER, "post": Probe(OPERATOR, {"kind": "managed"})},
    "stores/new/preview/": {"post": VIEWER},
    "stores/<slug:name>/": READ,
    "stores/<slug:name>/check/": {"post": VIEWER},
    "stores/<slug:name>/anonymous/": POST,
    "stores/<slug:name>/token/": POST,
    "stores/<slug:name>/delete/": FORM,
    "tokens/": READ,
    "tokens/<uuid:token_id>/revoke/": POST,
    "new": {"get": OPERATOR, "put": OPERATOR},
    "new/": {"get": OPERATOR, "put": OPERATOR},
    # REST
    "api/v1/clusters/": {"get": VIEWER, "post": Probe(OPERATOR, {"name": "a"})},
    "api/v1/external-clusters/": {
        "post": Probe(OPERATOR, {"name": "a", "endpoints": ["127.0.0.1:1"]})
    },
    "api/v1/clusters/<str:name>/connection/": {"patch": OPERATOR},
    "api/v1/clusters/import/": {"post": Probe(OPERATOR, IMPORT)},
    "api/v1/clusters/<str:name>/": {
        "get": VIEWER,
        "patch": Probe(OPERATOR, {"hands_off": True}),
        "delete": Probe(OPERATOR, query="?confirm=a"),
    },
    "api/v1/clusters/<str:name>/members/": {"get": VIEWER, "post": OPERATOR},
    "api/v1/clusters/<str:name>/members/<str:member>/": {"delete": OPERATOR},
    **{
        f"api/v1/clusters/<str:name>/members/<str:member>/{action}/": POST
        for action in ("replace", "lead", "stop", "start", "restart")
    },
    "api/v1/clusters/<str:name>/members/<str:member>/move/": POST,
    "api/v1/clusters/<str:name>/spread/": POST,
    "api/v1/clusters/<str:name>/align/": POST,
    **{f"api/v1/clusters/<str:name>/{action}/": POST for action in ROLLING_ACTIONS},
    "api/v1/clusters/<str:name>/options/": {
        "post": Probe(OPERATOR, {"options": {"log_level": "warn"}})
    },
    "api/v1/clusters/<str:name>/resize/": {"post": Probe(OPERATOR, {"size": 5})},
    "api/v1/clusters/<str:name>/checkup/": READ,
    "api/v1/clusters/<str:name>/checkup/<str:code>/dismiss/": POST,
    "api/v1/clusters/<str:name>/checkup/<str:code>/restore/": POST,
    "api/v1/clusters/<str:name>/adopt/": POST,
    "api/v1/clusters/<str:name>/take-over/": {"post": ADMIN},
    "api/v1/clusters/<str:name>/accept-id/": POST,
    "api/v1/clusters/<str:name>/maintenance/": {
        "get": VIEWER,
        "put": Probe(OPERATOR, {"allowed": True}),
    },
    "api/v1/clusters/<str:name>/login/": {
        "get": VIEWER,
        "put": Probe(OPERATOR, {"user": "root", "password": "x"}),
        "delete": OPERATOR,
    },
    "api/v1/clusters/<str:name>/auth/": READ,
    "api/v1/clusters/<str:name>/auth/changes/": READ,
    "api/v1/clusters/<str:name>/enable-auth/": POST,
    "api/v1/clusters/<str:name>/disable-auth/": POST,
    **{
        f"api/v1/clusters/<str:name>/auth/{subject}s/": {
            "get": VIEWER,
            "post": Probe(OPERATOR, {"name": "app"}),
        }
        for subject in ("user", "role")
    },
    **{
        f"api/v1/clusters/<str:name>/auth/{subject}s/<path:{subject}>/": {
            "get": VIEWER,
            "patch": OPERATOR,
            "delete": OPERATOR,
        }
        for subject in ("user", "role")
    },
    "api/v1/clusters/<str:name>/ca/": READ,
    "api/v1/clusters/<str:name>/member-certificates/": READ,
    "api/v1/clusters/<str:name>/certificates/": {
        "get": VIEWER,
        "post": Probe(OPERATOR, {"name": "app"}),
    },
    "api/v1/clusters/<str:name>/certificates/<str:serial>/": READ,
    "api/v1/clusters/<str:name>/certificates/<str:serial>/revoke/": POST,
    "api/v1/clusters/<str:name>/export/": READ,
    "api/v1/alerts/": READ,
    "api/v1/alerts/<uuid:alert_id>/": READ,
    "api/v1/alert-rules/": READ,
    "api/v1/alert-rules/<str:rule>/": {"get": VIEWER, "patch": OPERATOR},
    "api/v1/alert-rules/<str:rule>/reset/": POST,
    "api/v1/silences/": {"get": VIEWER, "post": Probe(OPERATOR, {"duration": "2h"})},
    "api/v1/silences/<uuid:silence_id>/": READ,
    "api/v1/silences/<uuid:silence_id>/expire/": POST,
    "api/v1/operations/": READ,
    "api/v1/operations/<uuid:operation_id>/": READ,
    "api/v1/operations/<uuid:operation_id>/events/": READ,
    **{
        f"api/v1/operations/<uuid:operation_id>/{action}/": POST
        for action in OPERATION_ACTIONS
    },
    "api/v1/clusters/<str:name>/space/": READ,
    "api/v1/clusters/<str:name>/metrics/": READ,
    "api/v1/clusters/<str:name>/keys/": {
        "get": VIEWER,
        "delete": Probe(OPERATOR, query="?prefix=a&count=1&revision=1"),
    },
    "api/v1/clusters/<str:name>/keys/count/": READ,
    "api/v1/clusters/<str:name>/keys/search/": {"post": Probe(VIEWER, {"name": "a"})},
    "api/v1/clusters/<str:name>/keys/export/": {"get": OPERATOR},
    "api/v1/clusters/<str:name>/keys/import/": POST,
    "api/v1/clusters/<str:name>/keys/copy/": {"post": Probe(OPERATOR, {"prefix": "a"})},
    "api/v1/clusters/<str:name>/keys/leases/": READ,
    "api/v1/clusters/<str:name>/keys/space/": READ,
    "api/v1/clusters/<str:name>/keys/value/": {
        "get": Probe(OPERATOR, query="?key=a"),
        "put": Probe(OPERATOR, {"value": "x", "mod_revision": 0}, "?key=a"),
        "delete": Probe(OPERATOR, query="?key=a&mod_revision=1"),
    },
    "api/v1/clusters/<str:name>/keys/history/": {
        "get": Probe(OPERATOR, query="?key=a")
    },
    "api/v1/clusters/<str:name>/keys/diff/": {
        "get": Probe(OPERATOR, query="?key=a&old=1")
    },
    "api/v1/clusters/<str:name>/keys/watch/": {
        "get": Probe(OPERATOR, query="?values=true")
    },
    "api/v1/clusters/<str:name>/keys/writes/": {
        "get": VIEWER,
        "put": Probe(OPERATOR, {"allowed": True}),
    },
    "api/v1/clusters/<str:name>/logs/": {"get": OPERATOR},
    "api/v1/clusters/<str:name>/snapshots/": {"get": VIEWER, "post": OPERATOR},
    "api/v1/clusters/<str:name>/restore-window/": READ,
    "api/v1/clusters/<str:name>/snapshots/schedule/": {
        "get": VIEWER,
        "patch": Probe(OPERATOR, {"hours": 2}),
    },
    "api/v1/clusters/<str:name>/snapshots/<uuid:snapshot_id>/comparison/": {
        "get": OPERATOR
    },
    "api/v1/clusters/<str:name>/snapshots/<uuid:snapshot_id>/diff/": {
        "get": Probe(OPERATOR, query="?key=a")
    },
    "api/v1/clusters/<str:name>/snapshots/<uuid:snapshot_id>/restore-keys/": {
        "post": Probe(OPERATOR, {"prefix": "a", "revision": 1})
    },
    "api/v1/snapshots/": {"get": VIEWER, "post": OPERATOR},
    "api/v1/snapshots/<uuid:snapshot_id>/": {
        "get": VIEWER,
        "patch": Probe(OPERATOR, {"pinned": True}),
        "delete": OPERATOR,
    },
    # The file contains all of a cluster's data.
    "api/v1/snapshots/<uuid:snapshot_id>/file/": {"get": OPERATOR},
    "api/v1/snapshots/<uuid:snapshot_id>/prove/": POST,
    "api/v1/snapshots/<uuid:snapshot_id>/restore/": POST,
    "api/v1/snapshots/<uuid:snapshot_id>/restore-commands/": READ,
    "api/v1/snapshots/<uuid:snapshot_id>/fetch/": POST,
    "api/v1/places/": {
        "get": VIEWER,
        "post": Probe(OPERATOR, {"name": "a", "address": "/a"}),
    },
    "api/v1/places/<str:name>/": {
        "get": VIEWER,
        "patch": Probe(OPERATOR, {"access_key": "a", "secret_key": "a"}),
        "delete": Probe(OPERATOR, query="?confirm=a"),
    },
    "api/v1/destinations/<str:name>/key-approval/": {"put": ADMIN},
    "api/v1/destinations/<str:name>/archive-approval/": {"put": ADMIN},
    "api/v1/places/<str:name>/look/": {"post": VIEWER},
    "api/v1/clusters/<str:name>/undo-restore/": {
        "post": Probe(OPERATOR, {"confirm": "a"})
    },
    "api/v1/clusters/<str:name>/recover/": {"post": Probe(OPERATOR, {"confirm": "a"})},
    # Each command has its own role: tests/management/test_token_matrix.py.
    "api/v1/commands/": {"get": VIEWER, "post": VIEWER},
    "api/v1/commands/<uuid:run_id>/input/": {"post": VIEWER},
    "api/v1/checks/<uuid:check_id>/": READ,
    "api/v1/hosts/": {"get": VIEWER, "post": ADMIN},
    "api/v1/hosts/<str:name>/": {"get": VIEWER, "patch": ADMIN, "delete": ADMIN},
    "api/v1/hosts/<str:name>/check/": {"post": VIEWER},
    "api/v1/hosts/<str:name>/drain/": {"post": ADMIN},
    "api/v1/ssh-key/": READ,
    "api/v1/takeover/": {"get": VIEWER, "post": ADMIN},
    "api/v1/hosts/<str:name>/accept-engine/": POST,
    "api/v1/discovery/modes/": READ,
    "api/v1/discovery/new": {"get": OPERATOR, "put": OPERATOR},
    "api/v1/discovery/new/": {"get": OPERATOR, "put": OPERATOR},
    "api/v1/discovery/stores/": {"get": VIEWER, "post": Probe(OPERATOR, {"name": "a"})},
    "api/v1/discovery/stores/<str:name>/": {
        "get": VIEWER,
        "patch": Probe(OPERATOR, {"anonymous": True}),
        "delete": Probe(OPERATOR, query="?confirm=a"),
    },
    "api/v1/discovery/stores/<str:name>/look/": {"post": VIEWER},
    "api/v1/discovery/tokens/": {"get": VIEWER, "post": Probe(OPERATOR, {"size": 3})},
    "api/v1/discovery/tokens/<uuid:token_id>/": READ,
    "api/v1/discovery/tokens/<uuid:token_id>/burn/": POST,
    "metrics": READ,
    "api/v1/prometheus/targets/": READ,
    "api/v1/schema/": READ,
    "api/v1/docs/": READ,
    "api/v1/^": dict.fromkeys(("get", *UNSAFE), VIEWER),
}
# An old page path needs the same role as its current one.
MATRIX |= {old: MATRIX[new] for old, new in RENAMED_PAGES.items()}


def rest_route(path):
    """Return the URL pattern of a path in the OpenAPI schema."""
    with_ids = re.sub(r"{(\w+_id)}", r"<uuid:\1>", path)
    return "api/v1/" + re.sub(r"{(\w+)}", r"<str:\1>", with_ids)


# A renamed REST route needs the same role under both paths.
MATRIX |= {
    rest_route(new.path): MATRIX[rest_route(old)] for old, new in OLD_ROUTES.items()
}
# The admin site is covered by tests/admin/test_roles.py.
ADMIN_ROUTE = "admin/"


def probes(route):
    """Yield (method, probe) for each method of a route."""
    for method, probe in MATRIX[route].items():
        yield method, probe if isinstance(probe, Probe) else Probe(probe)


def routes(patterns, before=""):
    for pattern in patterns:
        route = before + str(pattern.pattern)
        if route == ADMIN_ROUTE:
            continue
        if isinstance(pattern, URLResolver):
            yield from routes(pattern.url_patterns, route)
        else:
            yield route


ROUTES = list(routes(get_resolver().url_patterns))


def is_for_programs(path):
    return path.startswith(("/api/", "/new", "/metrics"))


class RoleClient:
    """A user's two clients: a session for pages and a token for the API."""

    def __init__(self, user=None, **limits):
        self.browser, self.program = Client(), Client()
        if user:
            self.browser.force_login(user)
            token = actions.create_token(user.username, "matrix", **limits)
            self.program = Client(headers={"Authorization": f"Bearer {token}"})

    def send(self, method, route, probe, parameters=None):
        values = SAMPLES | (parameters or {})
        path = re.sub(r"<(?:\w+:)?(\w+)>", lambda found: str(values[found[1]]), route)
        path = "/" + path.replace("^", "nothing") + probe.query
        client = self.program if is_for_programs(path) else self.browser
        if method in {"get", "post"} and not is_for_programs(path):
            return getattr(client, method)(path, probe.body)
        if method == "get":
            return client.get(path)
        kind = "application/json"
        if "new" in path:
            kind = "application/x-www-form-urlencoded"
        body = json.dumps(probe.body) if kind == "application/json" else ""
        return client.generic(method.upper(), path, body, kind)


@pytest.fixture
def people(db, django_user_model):
    cache.clear()  # reset per-user rate limits
    make = django_user_model.objects
    viewer = make.create_user("looker")
    Restriction.objects.create(user=viewer)
    users = (None, viewer, make.create_user("changer"), make.create_superuser("root"))
    return [RoleClient(user) for user in users]


def is_refused(response):
    to_login = "/accounts/login/?next=" in response.headers.get("Location", "")
    return to_login or response.status_code in {401, 403}


def test_matrix_covers_exactly_the_configured_urls():
    assert sorted(set(ROUTES)) == sorted(MATRIX)


@pytest.mark.sampled(one_of=["route"], least=len(ROUTES) // 3)
@pytest.mark.parametrize("route", ROUTES, ids=lambda route: f"/{route}")
def test_route_enforces_its_minimum_role(route, people):
    for method, probe in probes(route):
        for number, person in enumerate(people):
            response = person.send(method, route, probe)
            case = (method, ROLE_LABELS[number], response.status_code)
            assert is_refused(response) == (number < probe.least), case
            assert response.status_code != HTTPStatus.INTERNAL_SERVER_ERROR, case
    # Methods without an entry must return 405. Django's own views treat PUT as POST,
    # but never read its body.
    for method in set(UNSAFE) - MATRIX[route].keys():
        response = people[-1].send(method, route, Probe(ADMIN))
        is_djangos = route.startswith(("accounts/", "i18n/", "healthz"))
        assert response.status_code == HTTPStatus.METHOD_NOT_ALLOWED or is_djangos


CHANGING = [
    route for route in MATRIX if any(a.least > VIEWER for _, a in probes(route))
]


@pytest.mark.sampled(one_of=["route"], least=len(CHANGING) // 3)
@pytest.mark.parametrize("route", CHANGING, ids=lambda route: f"/{route}")
def test_viewer_changes_nothing(route, people, docker):
    builders.cluster_row("a")
    Store.objects.create(name="b", protocol="v3", member_url="http://10.0.0.5:2379")
    before = dump_rows()
    for method, probe in probes(route):
        if probe.least > VIEWER:
            people[VIEWER].send(method, route, probe)
    assert dump_rows() == before


def dump_rows():
    models = (Cluster, Store, Operation, DiscoveryToken, Restriction, Silence, Snapshot)
    return [list(model.objects.order_by("pk").values()) for model in models]


def test_event_stream_requires_a_login(people, docker):
    builders.cluster_row("a")
    operation = builders.operation_row("a")
    path = f"/api/v1/operations/{operation.pk}/events/"
    headers = {"Accept": "text/event-stream"}
    responses = [person.program.head(path, headers=headers) for person in people]
    assert [response.status_code for response in responses] == [401, 200, 200, 200]
    assert responses[VIEWER].headers["Content-Type"] == "text/event-stream"


def test_static_files_are_public(people, settings):
    settings.DEBUG = True
    for person in people:
        assert not is_refused(person.browser.get("/static/clusters/favicon.svg"))


def test_api_rejection_has_a_code_and_a_message(people):
    body = {"name": "a", "hosts": ["docker"]}
    response = people[VIEWER].program.post(
        "/api/v1/clusters/", body, "application/json"
    )
    assert response.status_code == 403
    assert response.json()["code"] == "only_looks"
    assert (
        response.json()["detail"]
        == "Your account has the Viewer role and cannot make changes."
    )
    assert "Operator" in response.json()["advice"]


def test_web_rejection_is_a_page(people):
    response = people[VIEWER].browser.post(
        "/clusters/a/hands-off/", {"hands_off": "on"}
    )
    assert response.status_code == 403
    assert (
        "Your account has the Viewer role and cannot make changes."
        in response.content.decode()
    )
