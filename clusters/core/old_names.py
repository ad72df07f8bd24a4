"""Old names of commands, flags and REST routes, with their current names.

Old names keep working. Help does not list them, and the OpenAPI schema marks old routes
as deprecated. `make docs` writes these tables into docs/reference/command-line.md.
"""

from typing import NamedTuple


class OldRoute(NamedTuple):
    """A route's current path, and the operation IDs of the old one by HTTP method."""

    path: str
    operation_ids: dict[str, str]


OLD_COMMANDS = {
    "add_place": "add_destination",
    "list_places": "list_destinations",
    "change_place": "change_destination",
    "remove_place": "remove_destination",
    "prove_snapshot": "verify_snapshot",
    "take_member_back": "roll_back_member",
    "align_cluster": "sync_members",
    "set_login": "set_credentials",
    "new_token": "create_discovery_token",
    "list_tokens": "list_discovery_tokens",
    "create_token": "create_api_token",
}
# By the current name of the command.
OLD_FLAGS = {
    "set_credentials": {"--forget": "--remove"},
    "create_discovery_token": {"--reached-as": "--advertise-host"},
}
# The arguments of `set-role`. The old names are still the stored and JSON values.
OLD_ROLES = {"look": "viewer", "change": "operator", "superuser": "admin"}
OLD_ROUTES = {
    "places/": OldRoute("destinations/", {"GET": "list_places", "POST": "add_place"}),
    "places/{name}/": OldRoute(
        "destinations/{name}/",
        {"GET": "show_place", "PATCH": "change_place", "DELETE": "remove_place"},
    ),
    "places/{name}/look/": OldRoute(
        "destinations/{name}/check/", {"POST": "look_at_place"}
    ),
    "snapshots/{snapshot_id}/prove/": OldRoute(
        "snapshots/{snapshot_id}/verify/", {"POST": "prove_snapshot"}
    ),
    "operations/{operation_id}/take-back/": OldRoute(
        "operations/{operation_id}/roll-back-member/", {"POST": "take_member_back"}
    ),
    "clusters/{name}/login/": OldRoute(
        "clusters/{name}/credentials/",
        {
            "GET": "show_cluster_login",
            "PUT": "set_cluster_login",
            "DELETE": "forget_cluster_login",
        },
    ),
    "clusters/{name}/align/": OldRoute(
        "clusters/{name}/sync-members/", {"POST": "align_cluster"}
    ),
    # Operation IDs are unique, and `move_leader` went to the current route.
    "clusters/{name}/members/{member}/lead/": OldRoute(
        "clusters/{name}/members/{member}/move-leader/", {"POST": "lead_member"}
    ),
    "discovery/stores/{name}/look/": OldRoute(
        "discovery/stores/{name}/check/", {"POST": "look_at_store"}
    ),
    "discovery/tokens/{token_id}/burn/": OldRoute(
        "discovery/tokens/{token_id}/revoke/", {"POST": "burn_discovery_token"}
    ),
}
_CLUSTER = "clusters/<slug:name>"
# The old path of each renamed page, by its URL name.
OLD_PATHS = {
    "cluster_login": f"{_CLUSTER}/login/",
    "cluster_login_forget": f"{_CLUSTER}/login/forget/",
    "cluster_align": f"{_CLUSTER}/align/",
    "hands_off": f"{_CLUSTER}/hands-off/",
    "member_lead": f"{_CLUSTER}/members/<str:member>/lead/",
    "snapshot_prove": "snapshots/<uuid:snapshot_id>/prove/",
    "places": "places/",
    "place_new": "places/new/",
    "place_key": "places/<slug:name>/key/",
    "place_look": "places/<slug:name>/look/",
    "place_remove": "places/<slug:name>/remove/",
    "store_look": "stores/<slug:name>/look/",
    "token_burn": "tokens/<uuid:token_id>/burn/",
    "operation_take_back": "operations/<uuid:operation_id>/take-back/",
}
