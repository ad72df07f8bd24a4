"""The requests that show what a plain GET of each route does not.

Each visit gets a browser that is logged in as an admin, and its changes are undone.
"""

from dataclasses import replace
from http import HTTPStatus
from unittest.mock import patch

from django.core.exceptions import PermissionDenied, SuspiciousOperation
from django.core.files.uploadedfile import SimpleUploadedFile
from django.db import OperationalError
from django.test import override_settings
from django.utils import timezone

from clusters.actions import authentication
from clusters.actions.migration import conflicts, late_writes
from clusters.actions.takeover import mark_restored
from clusters.connection_limit import NoFreeConnectionError
from clusters.core.analysis.finding import find_cause
from clusters.core.analysis.results import Gap
from clusters.core.auth.clients import refused_certificates_warning
from clusters.core.errors import LimitError, SpecError
from clusters.core.keyspace.wire import to_wire
from clusters.core.migration.late_writes import outdated_conflict_error
from clusters.core.oidc import OidcSettings
from clusters.core.text import say
from clusters.models import (
    Cluster,
    ClusterMigration,
    Host,
    Installation,
    Member,
    Outage,
)
from clusters.queries.exports import FORMATS
from clusters.web.clusters.tabs import TABS
from tests.core.analysis.builders import space_facts
from tests.support.accounts.second_factors import totp_code
from tests.support.external.memberships import check_members
from tests.web.compose.test_import import compose
from tests.web.conftest import Page
from tests.web.migration.rows import (
    CONFLICT,
    PREVIEW,
    REHEARSED,
    end_last,
    finished,
    store_migration,
    store_source,
)
from tests.web.pages.browser import CHINESE
from tests.web.pages.rows.clusters import NO_ENGINE, TRY_AGAIN
from tests.web.pages.rows.operations import LOG_LINE
from tests.web.pages.rows.panel import PASSWORD
from tests.web.pages.worker import DELETED_KEY, KEY
from tests.web.test_analysis_page import RESULT

SHOP = "/clusters/shop-eu/"
INVALID = HTTPStatus.UNPROCESSABLE_ENTITY
VISITS = []


def visit(function):
    VISITS.append(function)
    return function


def get_all(browser, base, *paths):
    for path in paths:
        browser.get(base + path)


def empty_lists(browser, _values):
    get_all(
        browser,
        "/",
        *("", "clusters/new/", "hosts/", "stores/", "tokens/", "snapshots/"),
        *("destinations/", "operations/", "rollouts/", "channels/"),
        *("alerts/", "alerts/history/", "alerts/silences/"),
    )


@visit
def external_cluster_with_too_few_voters(browser, _values):
    check_members("aB", endpoints="abc")
    browser.get("/clusters/pg/")


@visit
def clusters_in_each_state(browser, _values):
    for name in (
        *("demo", "k8s", "process-1", "store-v2", "old-release", "restored-1"),
        *("unchecked-1", "outdated-1", "full-1", "degraded-1", "no-quorum"),
        *("new-2", "running-1", "paused-1"),
    ):
        browser.get(f"/clusters/{name}/")
    for name in ("demo", "old-release", "outdated-1", "full-1", "auth-1"):
        cluster = Cluster.objects.get(name=name)
        browser.get(f"/admin/clusters/cluster/{cluster.pk}/change/")
    get_all(browser, "/clusters/k8s/", *(t.path for t in TABS[1:] if t.key != "logs"))
    get_all(browser, "/clusters/no-quorum/", "members/", "activity/")
    get_all(browser, "/clusters/demo/", "activity/", "security/", "metrics/")
    get_all(
        browser,
        "/clusters/",
        "dns-1/settings/",
        "demo/enable-auth/",
        "k8s/connect/",
        "plain-1/connect/",
        "plain-1/settings/",
        "restored-1/backups/",
    )
    browser.get("/?q=no-such&part=live")
    get_all(browser, "/?part=switcher", "", "&q=no-such")
    browser.get(f"{SHOP}metrics/?part=charts")
    if browser.language == CHINESE:
        assert "崩溃循环" in browser.get("/clusters/no-quorum/?part=live").text
    for form in FORMATS:
        browser.get(f"{SHOP}export/{form}/")


@visit
def changes_of_clusters(browser, values):
    get_all(
        browser,
        SHOP,
        "resize/?size=5",
        "resize/?size=4&part=live",
        "options/?options.log_level=warn",
        "members/etcd2/move/?hosts=rack-4",
        "auth/user/?name=web-app",
        "auth/role/?name=app-keys",
        "auth/remove-user/?name=web-app",
        "auth/remove-role/?name=app-keys",
    )
    get_all(
        browser,
        "/clusters/",
        "plain-1/enable-tls/",
        "old-release/upgrade/?version=3.7.4",
        "degraded-1/sync-members/",
        "k8s/connection/",
        "k8s/maintenance/",
        "k8s/repair-commands/",
        "k8s/repair-commands/?keep=cp-1",
        "k8s/repair-commands/?member=cp-1",
        "k8s/keys/writes/",
        "k8s/delete/",
        "other-panel/take-over/",
        "proxied-1/members/",
        "auth-1/security/",
    )
    browser.get(f"{SHOP}options/?options.log_level=warn&part=live")
    browser.get(f"{SHOP}members/add/?host=rack-4")
    browser.post(f"{SHOP}resize/", {"size": 4, "accept": "size_even"}, status=None)
    browser.post(f"{SHOP}delete/", {"confirm": "shop"}, status=INVALID)
    browser.get(f"{SHOP}certificates/new/?part=live&issued={values['serial']}")


@visit
def applications(browser, _values):
    browser.get(f"{SHOP}auth/application/?name=shop-1")
    add = f"{SHOP}auth/add-application/"
    browser.post(add, {"name": "shop-1", "login": "password"}, status=HTTPStatus.OK)
    browser.post(add, {"name": "A B", "accept": "prefix_wide"}, status=INVALID)
    browser.get("/clusters/process-1/enable-auth/")
    browser.get(f"{add}?name=shop-1&prefix=/shop-1/&renew=on")
    refusal = SpecError([refused_certificates_warning(["job"])])
    with patch.object(authentication, "_request_from_worker", side_effect=refusal):
        browser.post(add, {"name": "job"}, status=INVALID)


@visit
def new_clusters(browser, _values):
    for mode in ("discovery_v2", "discovery_v3", "discovery_public", "dns_srv"):
        browser.get(f"/clusters/new/?bootstrap={mode}")
    answers = Page(browser.get("/clusters/new/")).answers | {"name": "new-3"}
    racks = {"hosts": ["rack-1", "rack-2"], "tls": "on", "server_names": "a.example"}
    zone = {"bootstrap": "dns_srv", "discovery.domain": "etcd.example.com"}
    for changes in (racks, zone, {"size": "4", "version": "3.4.45"}):
        browser.post("/clusters/new/preview/", answers | changes)
    wrong = {
        "name": "demo",
        "size": "4",
        "hosts": "no-such",
        "image": "a!",
        "bind_address": "0.0.0.0",
        "client_ports": "1,1",
        "member_names": "a,a,Ü",
    }
    refused = browser.post("/clusters/new/", wrong, status=INVALID)
    assert len(Page(refused).root.all("p", cls="wrong")) >= 5
    browser.post("/clusters/new/preview/", wrong)
    add = "/admin/clusters/cluster/add/"
    page = Page(browser.get(add))
    filled = {"name": "new-3", "hosts": answers["hosts"], "_preview": "1"}
    defaults = page.answers_of(page.root.one("form", id="cluster_form"))
    browser.post(add, defaults | filled)


@visit
def imported_and_connected_clusters(browser, _values):
    service = "\n  web-1:\n    image: nginx\n    environment: [ETCD=etcd1:2379]"
    token = "ETCD_DISCOVERY=https://discovery.example.com/" + "a" * 32
    for file in (
        compose() + service,
        compose(token, image="quay.io/coreos/etcd:v3.5.36"),
    ):
        asked = {"name": "new-3", "host": "docker", "compose": file}
        browser.post("/clusters/import/preview/", asked)
    as_processes = {"name": "new-3", "host": "local-1", "compose": compose()}
    browser.post("/clusters/import/preview/", as_processes)
    asked = {"name": "new-3", "endpoints": "http://10.0.7.1:2379", "intent": "check"}
    browser.post("/connect-cluster/", asked)
    browser.post("/connect-cluster/", asked | {"metrics_urls": "10.0.7.1:2381"})
    browser.post("/connect-cluster/", asked | {"name": "A B"}, status=INVALID)
    command = "etcdctl --endpoints=10.0.7.1:2379 --cacert=/etc/ca.crt member list"
    browser.post("/connect-cluster/", {"command": command})


@visit
def analyses(browser, _values):
    cluster = Cluster.objects.get(name="shop-eu")
    size = {"size": 1000, "in_use": 850, "quota": 1000}
    gap = Gap(part="writes", code="no_space", message=say("The database is full."))
    result = replace(RESULT, gaps=(gap,), **size)
    found = find_cause(result, space_facts(result))
    cluster.analyses.create(state="succeeded", progress=1, result=to_wire(found))
    get_all(browser, f"{SHOP}keys/space/", "", "?prefix=/app/")


@visit
def keys(browser, values):
    base = f"{SHOP}keys/"
    get_all(
        browser,
        base,
        "?prefix=/app/&revision=40",
        "?prefix=/none/",
        f"?prefix=/app/&deleted={DELETED_KEY}&before=34",
        *(f"{page}/?key={KEY}" for page in ("key", "pane", "edit", "delete", "copy")),
        f"key/?key={KEY}&compare=30",
        f"key/?key={DELETED_KEY}",
        "delete-prefix/?prefix=/app/",
    )
    browser.post(f"{base}search/", {"name": "config", "value": "4"})
    browser.post(f"{base}delete-selected/", {"selected": f"40:{KEY}"})
    edit = {"key": KEY, "value": "1", "mod_revision": 30, "revision": 30}
    browser.post(f"{base}edit/?key={KEY}", edit, status=HTTPStatus.CONFLICT)
    snapshot = f"?snapshot={values['snapshot_id']}"
    browser.get(f"{SHOP}restore-keys/{snapshot}&prefix=/app/")
    browser.get(f"/clusters/plain-1/restore-keys/{snapshot}&prefix=/app/")
    browser.get(f"/clusters/k8s/restore-keys/{snapshot}&prefix=/app/")
    browser.get(f"{SHOP}restore-keys/diff/{snapshot}&key={KEY}")


@visit
def backups(browser, values):
    get_all(
        browser,
        "/clusters/",
        "shop-eu/snapshots/point-in-time/?revision=21",
        "shop-eu/restore/?revision=21",
        "shop-eu/restore/?revision=21&what=keys&prefix=/app/",
        "shop-eu/restore/?when=newest&what=keys&prefix=/app/",
        "shop-eu/restore/?what=keys&prefix=/app/",
        "restored-1/changes/",
        "reset-1/restore/",
        "restored-1/undo-restore/",
        "no-quorum/recover/",
        "recovered-1/recover/",
    )
    stale = {
        "confirm": "restored-1",
        "revision_shown": 1,
        "shown_warning": "newer_data",
    }
    browser.post("/clusters/restored-1/undo-restore/", stale, status=INVALID)
    Cluster.objects.filter(name="restored-1").update(version="3.4.0")
    browser.get("/clusters/restored-1/undo-restore/")
    browser.get(f"/snapshots/{values['snapshot_id']}/restore/?what=all&where=new")
    gone = f"/snapshots/{values['deleted_cluster_snapshot_id']}/"
    get_all(browser, gone, "restore/", "restore-keys/", "delete/")
    browser.post(f"{gone}restore/", {"name": "gone-1", "size": 4}, status=None)
    external = f"/snapshots/{values['external_snapshot_id']}/"
    get_all(browser, external, "restore/", "restore-commands/?installer=kubeadm")
    browser.post(f"{SHOP}snapshots/point-in-time/", {"revision": 999}, status=None)
    keep_one = {"hours": 1, "hourly": 1, "daily": 0, "weekly": 0}
    browser.post(f"{SHOP}snapshots/schedule/", keep_one, status=None)
    browser.post(f"{SHOP}snapshots/schedule/", {"hours": ""}, status=INVALID)
    browser.post(f"{SHOP}snapshots/schedule/", {"hours": 2})
    browser.post(f"{SHOP}snapshots/schedule/", {"hours": 1})
    browser.post("/destinations/new/", {"name": "A B"}, status=INVALID)
    plain = {"name": "b", "address": "/b", "encrypt": "no"}
    browser.post("/destinations/new/", plain, status=INVALID)


@visit
def migrations(browser, _values):
    page = "/clusters/old-1/migration/"
    source = store_source("old-1", "https")
    get_all(browser, page, "", "?to=shop-eu")
    row = store_migration(source, Cluster.objects.get(name="shop-eu"), **REHEARSED)
    row.rehearsal |= {"options": {"max_txn_ops": 4096}}
    end_last(row, "restore", "rejected", code="leases_renewed", text=TRY_AGAIN)
    get_all(browser, "", page, SHOP, f"/operations/{row.operation_id}/")
    browser.post(f"{page}cut-over/", {"client_ports": "1-"}, status=INVALID)
    columns, skipped = finished(), {"is_settled": True, "outcome": "too_large"}
    late = {"revision": 92, "is_delete": False, **skipped}
    columns["late_writes"]["/app/2.json"] = late
    ClusterMigration.objects.update(**columns, operation=None)
    get_all(browser, "", page, SHOP, "/clusters/old-1/delete/")
    with patch.object(late_writes, "preview_late_copy", return_value=PREVIEW):
        browser.post(f"{page}copy-writes/")
    compare = f"{page}conflict/?key=/app/2.json"
    with patch.object(conflicts, "read_conflict", return_value=CONFLICT):
        browser.get(compare)
    with patch.object(
        conflicts, "read_conflict", side_effect=outdated_conflict_error()
    ):
        browser.get(compare, status=HTTPStatus.CONFLICT)


@visit
def operations_and_rollouts(browser, values):
    pages = {
        name: Page(browser.get(f"/operations/{operation.pk}/")).root
        for name, operation in values["operations"].items()
    }
    if browser.language == CHINESE:
        assert "所有成员都在服务" in pages["created"].text
        assert "另一个程序正在监听 127.0.0.1:20000" in pages["crashed"].text
        assert pages["crashed"].one("div", cls="evidence").text == LOG_LINE
        evidence = pages["refused"].one("div", cls="evidence")
        assert "world 上没有网络 net-1" in evidence.text
    browser.get(f"/operations/{values['operation_id']}/?part=live")
    for operation in values["operations"].values():
        browser.get(f"/admin/clusters/operation/{operation.pk}/change/")
    for rollout in values["rollouts"]:
        browser.get(f"/rollouts/{rollout.pk}/")
    browser.get("/rollouts/upgrade/?cluster=plain-1&cluster=old-release&in_window=on")
    browser.get("/rollouts/apply/")
    # dns-1 is part of another rollout, and cannot have this size.
    text = (
        "clusters: [{name: new-1}, {name: dns-1, size: 99, snapshots: {hours: null}}]"
    )
    file = SimpleUploadedFile("a.yaml", text.encode())
    sent = {"file": file, "intent": "plan"}
    browser.post("/rollouts/apply/?part=live", sent, status=200)


@visit
def hosts_and_stores(browser, _values):
    for name in ("docker", "local-1", "vm-1", "new-1"):
        browser.get(f"/hosts/{name}/")
    browser.get("/stores/store-v3/?part=live")
    browser.get("/hosts/rack-2/drain/?hosts=rack-4")
    rack = Host.objects.get(name="rack-4")
    Member.objects.filter(cluster__name="store-v2").update(host=rack)
    browser.get("/hosts/rack-4/drain/")
    browser.post("/add-host/", {"name": "A B"}, status=INVALID)
    get_all(browser, "/stores/", "store-v3/", "store-down/")
    browser.post("/stores/store-v2/delete/", {"confirm": "x"}, status=INVALID)
    for kind in ("managed", "external"):
        store = {"name": "store-4", "kind": kind, "protocol": "v3", "host": "docker"}
        browser.post("/stores/new/preview/", store)


@visit
def alerts_and_channels(browser, _values):
    get_all(browser, "/alerts/", "?q=no-such", "?part=live", "?part=count")
    browser.post("/channels/new/", {"name": "A B"}, status=INVALID)


@visit
def manual(browser, _values):
    get_all(browser, "/help/", "?q=zones&internals=1", "?q=0x0")
    browser.get("/help/no-such/", status=HTTPStatus.NOT_FOUND)


@visit
def pages_of_a_viewer(browser, _values):
    browser.log_in("viewer-1")
    get_all(browser, "/", "", "snapshots/", "tokens/")
    get_all(browser, SHOP, "", "keys/", "settings/", "resize/?size=4")
    browser.get("/users/", status=HTTPStatus.FORBIDDEN)


@visit
def accounts(browser, values):
    browser.post("/account/tokens/new/", {"name": "ci-2", "days": "30"})
    browser.post(f"/users/{values['user_id']}/password/")
    token = {"user": values["user_id"], "name": "ci-3", "days": "30"}
    browser.post("/admin/clusters/apitoken/add/", token)
    browser.get("/admin/clusters/")
    browser.post("/accounts/password/", {"old_password": PASSWORD})
    browser.log_in("operator-1")
    codes = "/accounts/second-factor/recovery-codes/"
    get_all(browser, "", "/account/", "/accounts/second-factor/remove/", codes)
    browser.post(codes, {"code": totp_code(values["totp_secret"])})
    browser.log_in("sso-1")
    browser.get("/account/")
    browser.client.logout()
    browser.get("/accounts/set-password/{uidb64}/{token}/".format(**values))


@visit
def logins(browser, _values):
    browser.client.logout()
    get_all(browser, "", "/accounts/login/?next=/hosts/", "/admin/login/")
    browser.post("/accounts/login/", {"username": "operator-1", "password": PASSWORD})
    wrong = {"username": "root", "password": "wrong"}
    browser.post("/accounts/login/", wrong)
    with override_settings(AXES_FAILURE_LIMIT=1):
        browser.post("/accounts/login/", wrong, status=HTTPStatus.TOO_MANY_REQUESTS)


@visit
def single_sign_on(browser, _values):
    groups = dict.fromkeys(
        ("admin_groups", "operator_groups", "viewer_groups"), frozenset({"team-1"})
    )
    provider = OidcSettings(
        issuer="https://id.example.com",
        client_id="panel",
        client_secret="secret",
        name="id.example.com",
        scopes=("openid",),
        groups_claim="groups",
        **groups,
    )
    begin_flow = "clusters.web.accounts.oidc_client.begin_flow"
    with (
        override_settings(PANEL_OIDC=provider),
        patch(begin_flow, return_value=provider.issuer),
    ):
        browser.client.logout()
        browser.get("/accounts/login/")
        browser.post("/accounts/oidc/login/")


@visit
def a_panel_in_trouble(browser, _values):
    texts = {"cause": NO_ENGINE.as_json(), "next_step": TRY_AGAIN.as_json()}
    long_ago = timezone.now().replace(year=2020, day=1)
    Outage.objects.create(component="workers", started_at=long_ago, **texts)
    Installation.objects.update(epoch=1)
    mark_restored()
    get_all(browser, "/", "takeover/", "alerts/")


@visit
def error_pages(browser, _values):
    browser.get("/nothing/here/", status=HTTPStatus.NOT_FOUND)
    browser.get("/clusters/n-1/", status=HTTPStatus.NOT_FOUND)
    with patch.object(browser.client.handler, "enforce_csrf_checks", new=True):
        browser.post("/clusters/new/", status=HTTPStatus.FORBIDDEN)
    busy = LimitError(TRY_AGAIN, retry_seconds=1)
    for error, status in (
        (SuspiciousOperation(), HTTPStatus.BAD_REQUEST),
        (PermissionDenied(), HTTPStatus.FORBIDDEN),
        (RuntimeError(), HTTPStatus.INTERNAL_SERVER_ERROR),
        (NoFreeConnectionError(busy), HTTPStatus.TOO_MANY_REQUESTS),
        (OperationalError(), HTTPStatus.SERVICE_UNAVAILABLE),
    ):
        with (
            patch("clusters.web.rollouts.pages.render", side_effect=error),
            patch.object(browser.client, "raise_request_exception", new=False),
        ):
            browser.get("/rollouts/", status=status)
