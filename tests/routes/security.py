"""Routes of a cluster's certificates, users and roles."""

# fmt: off
from tests.routes import given

from tests.routes.rows import (  # isort: skip
    CANARY, CLUSTER_API, CLUSTER_PAGE, OPERATOR, VIEWER, External, Token, delete, form,
    get, patch, post, put, section,
)

_PASSWORD = {"password": CANARY, "repeated": CANARY}
_ACCEPT = {"accept": ["login_untested"]}

row = section(CLUSTER_PAGE, external=External.NOT_MANAGED)
row("enable-tls/", get(VIEWER),
    post(OPERATOR, "cluster.enable_tls", prepare=given.changed(tls={})))
row("rotate-ca/", get(VIEWER), post(OPERATOR, "cluster.rotate_ca"))
row("ca.crt", get(VIEWER))
row("server-names/",
    form(OPERATOR, "cluster.change", {"server_names": "etcd.example.com"}))
row("certificates/new/",
    form(OPERATOR, "certificate.issue", {"accept": ["certificate_without_access"]}))
row("certificates/<slug:serial>/revoke/", form(OPERATOR, "certificate.revoke"))
row("auth/", get(VIEWER))
row("enable-auth/", form(OPERATOR, "etcd_auth.enable"))
row("disable-auth/", form(OPERATOR, "etcd_auth.disable"))
row("auth/user/", form(OPERATOR, "etcd_auth.change_user", _PASSWORD, query="?name=app"))
row("auth/role/",
    form(OPERATOR, "etcd_auth.change_role",
        {"key": "a", "access": "read", "scope": "key"}, query="?name=app"))
row("auth/add-user/", form(OPERATOR, "etcd_auth.add_user", {"name": "b", **_PASSWORD}))
row("auth/add-application/",
    form(OPERATOR, "etcd_auth.add_application", {"name": "b"}))
row("auth/application/", get(VIEWER))
row("auth/add-role/", form(OPERATOR, "etcd_auth.add_role"))
row("auth/remove-user/", form(OPERATOR, "etcd_auth.remove_user", query="?name=app"))
row("auth/remove-role/", form(OPERATOR, "etcd_auth.remove_role", query="?name=app"))
row("credentials/", form(OPERATOR, "cluster.set_credentials", _ACCEPT), was="login/")
row("credentials/remove/", post(OPERATOR, "cluster.remove_credentials"),
    was="login/forget/")

row = section(CLUSTER_API, token=Token.TARGET, external=External.NOT_MANAGED)
row("enable-tls/", post(OPERATOR, "cluster.enable_tls", prepare=given.changed(tls={})))
row("rotate-ca/", post(OPERATOR, "cluster.rotate_ca"))
row("auth/", get(VIEWER))
row("auth/changes/", get(VIEWER))
row("enable-auth/",
    post(OPERATOR, "etcd_auth.enable", {"accept": ["gateway_clients_refused"]}))
row("disable-auth/", post(OPERATOR, "etcd_auth.disable"))
row("auth/users/", get(VIEWER),
    post(OPERATOR, "etcd_auth.add_user", {"name": "app", "password": CANARY}))
row("applications/", post(OPERATOR, "etcd_auth.add_application", {"name": "b"}))
row("auth/roles/", get(VIEWER), post(OPERATOR, "etcd_auth.add_role", {"name": "app"}))
row("auth/users/<path:user>/", get(VIEWER),
    patch(OPERATOR, "etcd_auth.change_user", {"password": CANARY}),
    delete(OPERATOR, "etcd_auth.remove_user"))
row("auth/roles/<path:role>/", get(VIEWER),
    patch(OPERATOR, "etcd_auth.change_role", {"grant": [{"key": "a"}]}),
    delete(OPERATOR, "etcd_auth.remove_role"))
row("ca/", get(VIEWER))
row("member-certificates/", get(VIEWER))
row("certificates/", get(VIEWER), post(OPERATOR, "certificate.issue", {"name": "app"}))
row("certificates/<str:serial>/", get(VIEWER))
row("certificates/<str:serial>/revoke/", post(OPERATOR, "certificate.revoke"))
row("credentials/", get(VIEWER),
    put(OPERATOR, "cluster.set_credentials",
        {"user": "root", "password": "x", **_ACCEPT}),
    delete(OPERATOR, "cluster.remove_credentials"), was="login/")
