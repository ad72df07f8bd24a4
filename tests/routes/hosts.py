"""Routes of hosts, and of discovery stores and tokens."""

# fmt: off
from tests.routes import given

from tests.routes.rows import (  # isort: skip
    ADMIN, OPERATOR, UNAUDITED, VIEWER, Token, delete, form, get, patch, post, put,
    section,
)

_HOST = {"name": "b", "kind": "process", "worker": "b"}
_HOST_KEY = {"host_key": "SHA256:" + "A" * 43}
_NEW_TOKEN = [call(OPERATOR, "discovery_token.create") for call in (get, put)]

row = section(name="spare")
row("hosts/", get(VIEWER))
row("add-host/", form(ADMIN, "host.add", _HOST))
row("hosts/<slug:name>/", get(VIEWER))
row("hosts/<slug:name>/edit/", form(ADMIN, "host.change", {"zone": "b"}))
row("hosts/<slug:name>/remove/", form(ADMIN, "host.remove"))
row("hosts/<slug:name>/check/", post(VIEWER, UNAUDITED))
row("hosts/<slug:name>/accept-key/",
    post(ADMIN, "host.change", _HOST_KEY, prepare=given.ssh_host))
row("hosts/<slug:name>/undrain/", post(ADMIN, "host.change"))
row("hosts/<slug:name>/accept-engine/", post(OPERATOR, "host.accept_engine"))
row("hosts/<slug:name>/drain/", get(VIEWER),
    post(ADMIN, "host.drain", prepare=given.second_host, name="docker"))

row = section("api/v1/", token=Token.REFUSED, name="spare")
row("hosts/", get(VIEWER), post(ADMIN, "host.add", _HOST))
row("hosts/<str:name>/", get(VIEWER),
    patch(ADMIN, "host.change", {"zone": "b"}),
    delete(ADMIN, "host.remove"))
row("hosts/<str:name>/check/", post(VIEWER, UNAUDITED))
row("hosts/<str:name>/drain/",
    post(ADMIN, "host.drain", {"accept": ["store_stays"]}, prepare=given.second_host,
        name="docker"))
row("ssh-key/", get(VIEWER))
row("hosts/<str:name>/accept-engine/", post(OPERATOR, "host.accept_engine"))

row = section(name="prod")
row("stores/", get(VIEWER))
row("stores/new/", get(VIEWER),
    post(OPERATOR, "store.create", {"kind": "managed", "name": "b"}))
row("stores/new/preview/", post(VIEWER, UNAUDITED))
row("stores/<slug:name>/", get(VIEWER))
row("stores/<slug:name>/check/", post(VIEWER, UNAUDITED),
    was="stores/<slug:name>/look/")
row("stores/<slug:name>/anonymous/",
    post(OPERATOR, "store.change", {"anonymous": "on"}))
row("stores/<slug:name>/token/",
    post(OPERATOR, "discovery_token.create", {"size": 3}, name="registry"))
row("stores/<slug:name>/delete/", form(OPERATOR, "store.delete", {"confirm": "prod"}))
row("tokens/", get(VIEWER))
row("tokens/<uuid:token_id>/revoke/", post(OPERATOR, "discovery_token.revoke"),
    was="tokens/<uuid:token_id>/burn/")

row = section("api/v1/discovery/", token=Token.REFUSED, name="prod")
row("modes/", get(VIEWER))
row("new", *_NEW_TOKEN)
row("new/", *_NEW_TOKEN)
row("stores/", get(VIEWER),
    post(OPERATOR, "store.create", {"name": "b", "protocol": "v3"}))
row("stores/<str:name>/", get(VIEWER),
    patch(OPERATOR, "store.change", {"anonymous": True}),
    delete(OPERATOR, "store.delete", query="?confirm=prod"))
row("tokens/", get(VIEWER), post(OPERATOR, "discovery_token.create", {"size": 3}))
row("tokens/<uuid:token_id>/", get(VIEWER))
row("stores/<str:name>/check/", post(VIEWER, UNAUDITED), was="stores/<str:name>/look/")
row("tokens/<uuid:token_id>/revoke/", post(OPERATOR, "discovery_token.revoke"),
    was="tokens/<uuid:token_id>/burn/")

row = section(token=Token.REFUSED)
row("new", *_NEW_TOKEN)
row("new/", *_NEW_TOKEN)
