"""Turn a change into calls to etcd, unless it would lock the panel out.

Only missing calls are planned, so repeating an interrupted change completes it.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace

from clusters.core.auth.access_warnings import access_warnings, prefix_warnings
from clusters.core.auth.applications import PASSWORD_REPLACED, is_application
from clusters.core.auth.calls import AuthCall, Method, predict
from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.core.auth.clients import (
    Clients,
    disabling_warning,
    enabling_warnings,
    gateway_warning,
    join_names,
    no_root_password_warning,
    refused_certificates_warning,
    warning,
)
from clusters.core.auth.descriptions import describe_access, describe_keys
from clusters.core.auth.enforcement import find_sign_of_clients, not_enforced_warning
from clusters.core.auth.misleading_keys import key_warnings
from clusters.core.auth.overlaps import overlap_warnings
from clusters.core.auth.permissions import FULL_ACCESS
from clusters.core.auth.state import ALL_KEYS_ROLE, ROOT, AuthState
from clusters.core.errors import (
    ConflictError,
    NotFoundError,
    Problem,
    SpecError,
    field_error,
)
from clusters.core.etcd.credentials import EtcdLogin
from clusters.core.provisioning.validation import unaccepted_problems
from clusters.core.text import Text, join_sentences, say
from clusters.core.tls.temporary_certificates import LOCAL_NAME
from clusters.core.tls_state import TlsMode


@dataclass(frozen=True, slots=True)
class PlanningContext:
    """What a change is planned against.

    `panel_login` is the user to create for the panel when enabling without TLS.
    `has_keys` is false only if etcd has just reported that there are none. `folders`
    are those of the change's single keys that do not exist, but have keys under them.
    `has_password` means that the panel added the change's user with one. `owed_roles`
    are those that it lacks, unless None, because replacing it was interrupted.
    """

    state: AuthState
    clients: Clients
    panel_login: EtcdLogin | None = None
    has_keys: bool = True
    folders: frozenset[bytes] = frozenset()
    has_password: bool = False
    owed_roles: tuple[str, ...] | None = None

    @property
    def sign_of_clients(self) -> Text | None:
        return find_sign_of_clients(self.clients, has_keys=self.has_keys)


def plan_calls(change: AuthChange, now: PlanningContext) -> tuple[AuthCall, ...]:
    """Return the calls in order; raise PanelError, also for unaccepted warnings."""
    is_missing = change.name not in now.state.users
    now = _before_interruption(change, now)
    calls = tuple(_PLANNERS[change.kind](change, now))
    found = tuple(_warnings(change, now, predict(now.state, *calls)))
    if problems := unaccepted_problems(found, change.accept):
        raise SpecError(problems)
    return tuple(call for call in calls if not is_missing or call.restores is None)


def _before_interruption(change: AuthChange, now: PlanningContext) -> PlanningContext:
    """Plan a repeat as if the half-replaced user still had all its roles."""
    is_repeat = change.kind == ChangeKind.ADD_APPLICATION or (
        change.kind == ChangeKind.CHANGE_USER and change.password
    )
    if now.owed_roles is None or not is_repeat:
        return now
    users = dict(now.state.users)
    users[change.name] = tuple(sorted({*users.get(change.name, ()), *now.owed_roles}))
    return replace(now, state=replace(now.state, users=users))


def plan_replacement(state: AuthState, user: str, password: str) -> Iterator[AuthCall]:
    """Delete the user, and add it with the password and the same roles."""
    roles = state.users[user]
    yield AuthCall(Method.DELETE_USER, user, restores=roles)
    yield AuthCall(Method.ADD_USER, user, password=password)
    for role in roles:
        yield AuthCall(Method.GRANT_ROLE, user, role)


def plan_first_enabling(
    now: PlanningContext, root_password: str | None = None
) -> tuple[AuthCall, ...]:
    """Return the calls that enable authentication before the cluster has any client."""
    change = AuthChange(kind=ChangeKind.ENABLE, password=root_password)
    return tuple(_enable(change, replace(now, clients=Clients(tls=now.clients.tls))))


def _warnings(
    change: AuthChange, now: PlanningContext, after: AuthState
) -> Iterator[Problem]:
    before, clients = now.state, now.clients
    yield from _grant_warnings(change, now, after)
    yield from access_warnings(change, clients, after)
    if after.enabled and not before.enabled:
        if change.kind == ChangeKind.ENABLE:  # a first application finds no clients
            yield gateway_warning(clients.cluster, clients.tls)
        yield from enabling_warnings(clients, after)
        if now.panel_login and not change.password and ROOT not in before.users:
            yield no_root_password_warning()
    elif before.enabled and not after.enabled:
        yield disabling_warning(clients)
    elif after.enabled:
        refused = clients.without_access(after)
        if newly := [name for name in refused if before.has_access(name)]:
            yield refused_certificates_warning(newly)


def _grant_warnings(
    change: AuthChange, now: PlanningContext, after: AuthState
) -> Iterator[Problem]:
    if change.kind == ChangeKind.ADD_APPLICATION:
        yield from _application_warnings(change, now)
    elif change.kind != ChangeKind.ENABLE:
        held = {permission.keys for permission in now.state.roles.get(change.name, ())}
        new = (permission for permission in change.grant if permission.keys not in held)
        yield from key_warnings(new, now.folders)
        yield from overlap_warnings(now.state, after)


def _enable(change: AuthChange, now: PlanningContext) -> Iterator[AuthCall]:
    state = now.state
    if state.enabled:
        return
    if ROOT not in state.roles:
        yield AuthCall(Method.ADD_ROLE, role=ROOT)
    if change.password or ROOT not in state.users:
        yield from _recreate_user(state, ROOT, change.password or "")
    elif ROOT not in state.users[ROOT]:
        yield AuthCall(Method.GRANT_ROLE, ROOT, ROOT)
    if login := now.panel_login:
        yield from _recreate_user(state, login.user, login.password)
    if change.create_users:
        yield from _admit_certificates(now)
    if _needs_local_user(now):
        yield from _recreate_user(state, LOCAL_NAME, "")
    yield AuthCall(Method.ENABLE)


def _needs_local_user(now: PlanningContext) -> bool:
    """`etcdpanel etcdctl` keeps its access, unless a client may have its name too.

    A user of that name keeps the roles that it was given.
    """
    clients = now.clients
    is_shared = (
        clients.shares_local_name or clients.has_supplied_ca or clients.is_adopted
    )
    has_roles = now.state.users.get(LOCAL_NAME)
    return clients.tls == TlsMode.ON and not (is_shared or has_roles)


def _recreate_user(
    state: AuthState, user: str, password: str, roles: Iterable[str] = (ROOT,)
) -> Iterator[AuthCall]:
    """Replace the user: one that was added without a password ignores a new one."""
    if user in state.users:
        yield AuthCall(Method.DELETE_USER, user)
    yield AuthCall(Method.ADD_USER, user, password=password)
    for role in roles:
        yield AuthCall(Method.GRANT_ROLE, user, role)


def _admit_certificates(now: PlanningContext) -> Iterator[AuthCall]:
    state, role = now.state, ALL_KEYS_ROLE
    if not (names := now.clients.without_access(state)):
        return
    if role not in state.roles:
        yield AuthCall(Method.ADD_ROLE, role=role)
    if not state.roles.get(role):
        yield AuthCall(Method.GRANT_PERMISSION, role=role, permission=FULL_ACCESS)
    elif FULL_ACCESS not in state.roles[role]:
        text = say(
            "The role {role} exists with other permissions. Remove it, or add the "
            "users yourself.",
            role=role,
        )
        raise field_error("create_users", "role_exists", text)
    for name in names:
        if name not in state.users:
            yield AuthCall(Method.ADD_USER, name)
        yield AuthCall(Method.GRANT_ROLE, name, role)


def _disable(_change: AuthChange, now: PlanningContext) -> Iterator[AuthCall]:
    if now.state.enabled:
        yield AuthCall(Method.DISABLE)


def _add_user(change: AuthChange, now: PlanningContext) -> Iterator[AuthCall]:
    if change.name in now.state.users:
        text = say("The user {name} already exists.", name=change.name)
        raise field_error("name", "user_exists", text)
    yield AuthCall(Method.ADD_USER, change.name, password=change.password or "")
    yield from _grant_roles(change, now.state)


def _change_user(change: AuthChange, now: PlanningContext) -> Iterator[AuthCall]:
    user, granted = change.name, _roles_of(now.state, change.name)
    if ROOT in change.revoke_roles:
        _refuse_if_needed(user, now.clients)
    if change.password:
        if user == now.clients.panel_user:
            raise _panel_user_error(user)
        yield from _set_password(now, user, change.password)
    yield from _grant_roles(change, now.state)
    for role in dict.fromkeys(change.revoke_roles):
        if role in granted:
            yield AuthCall(Method.REVOKE_ROLE, user, role)
        elif role not in now.state.roles:
            raise field_error("roles", "no_such_role", _no_such_role(role))


def _set_password(now: PlanningContext, user: str, password: str) -> Iterator[AuthCall]:
    """Make the password work, or leave it to a login that shows whether it does.

    etcd does not tell that a user was added without a password, and ignores a new one.
    While authentication is off, no login can be tried, so a user that may have none is
    replaced.
    """
    if now.owed_roles is None and (now.state.enabled or now.has_password):
        yield AuthCall(Method.CHANGE_PASSWORD, user, password=password)
    else:
        yield from plan_replacement(now.state, user, password)


def _grant_roles(change: AuthChange, state: AuthState) -> Iterator[AuthCall]:
    for role in dict.fromkeys(change.grant_roles):
        if not state.has_role(role):
            raise field_error("roles", "no_such_role", _no_such_role(role))
        if role not in state.users.get(change.name, ()):
            yield AuthCall(Method.GRANT_ROLE, change.name, role)


def _remove_user(change: AuthChange, now: PlanningContext) -> Iterator[AuthCall]:
    _roles_of(now.state, change.name)
    _refuse_if_needed(change.name, now.clients)
    yield AuthCall(Method.DELETE_USER, change.name)


def _add_role(change: AuthChange, now: PlanningContext) -> Iterator[AuthCall]:
    if change.name in now.state.roles:
        text = say("The role {name} already exists.", name=change.name)
        raise field_error("name", "role_exists", text)
    added = AuthCall(Method.ADD_ROLE, role=change.name)
    yield added
    if change.grant:
        after = PlanningContext(predict(now.state, added), now.clients)
        yield from _change_role(change, after)


def _change_role(change: AuthChange, now: PlanningContext) -> Iterator[AuthCall]:
    role = change.name
    _require_ordinary_role(now.state, role)
    held = now.state.roles[role]
    ranges = [permission.keys for permission in held]
    for permission in {p.keys: p for p in change.grant}.values():
        keys = permission.keys
        if permission in held and ranges.count(keys) == 1:
            continue
        # etcd updates only the first permission with this key, and may otherwise add a
        # second one for the range, which leaves the old access in force.
        if keys in ranges and sum(other.key == keys.key for other in ranges) > 1:
            yield AuthCall(Method.REVOKE_PERMISSION, role=role, permission=permission)
        yield AuthCall(Method.GRANT_PERMISSION, role=role, permission=permission)
        ranges.append(keys)
    for permission in {p.keys: p for p in change.revoke}.values():
        if permission.keys not in ranges:
            text = say(
                "The role has no permission on exactly {keys}.",
                keys=describe_keys(permission.keys),
            )
            raise field_error("key", "no_such_permission", text)
        yield AuthCall(Method.REVOKE_PERMISSION, role=role, permission=permission)


def _remove_role(change: AuthChange, now: PlanningContext) -> Iterator[AuthCall]:
    _require_ordinary_role(now.state, change.name)
    yield AuthCall(Method.DELETE_ROLE, role=change.name)


def _add_application(change: AuthChange, now: PlanningContext) -> Iterator[AuthCall]:
    """Complete the role and the user, unless that would give anyone else more.

    An application that exists keeps its roles and their permissions as they are.
    Authentication comes first, right after the keys were counted.
    """
    if not now.state.enabled and now.sign_of_clients is None:
        if change.name == LOCAL_NAME:
            text = say(
                "The name {name} is reserved for the panel's own user.", name=LOCAL_NAME
            )
            raise field_error("name", "name_reserved", text)
        yield from (enabling := plan_first_enabling(now))
        now = replace(now, state=predict(now.state, *enabling))
    name, state = change.name, now.state
    if name == now.clients.panel_user:
        raise _panel_user_error(name)
    if is_application(name, state):
        _require_same_prefix(change, now)
        if change.password or now.owed_roles is not None:
            yield from _set_password(now, name, change.password or "")
        return
    _require_application_name(change, now)
    if name not in state.roles:
        yield AuthCall(Method.ADD_ROLE, role=name)
    if not state.roles.get(name):
        yield AuthCall(Method.GRANT_PERMISSION, role=name, permission=change.grant[0])
    # Any other user is replaced: etcd does not tell whether someone has its password.
    yield from _recreate_user(state, name, change.password or "", (name,))


def _require_same_prefix(change: AuthChange, now: PlanningContext) -> None:
    """Refuse a prefix that an existing application would not get."""
    name, held = change.name, now.state.permissions_of(change.name)
    asked = {permission.keys for permission in change.grant}
    if change.has_default_prefix or asked <= {permission.keys for permission in held}:
        return
    advice = say(
        "For new credentials with that access, leave out the prefix. For other keys, "
        "change its role ({command}), or choose another name.",
        command=f"etcdpanel etcd-role grant-permission {now.clients.cluster} {name} "
        "readwrite PREFIX --prefix",
    )
    exists = say("The application {name} already exists.", name=name)
    text = join_sentences(exists, describe_access(name, held), advice)
    raise field_error("name", "role_exists", text)


def _require_application_name(change: AuthChange, now: PlanningContext) -> None:
    name, state = change.name, now.state
    if not change.grant:
        text = say("The application {name} no longer exists.", name=name)
        raise field_error("name", "no_such_application", text)
    if others := state.users.get(name):
        text = say(
            "The user {name} already exists, with other roles: {roles}. Choose another "
            "name.",
            name=name,
            roles=join_names(others),
        )
        raise field_error("name", "user_exists", text)
    held = state.roles.get(name, ())
    has_users = any(name in roles for roles in state.users.values())
    if held != change.grant and (held or has_users):
        text = say(
            "The role {name} already exists, with other permissions or users. Choose "
            "another name, or add a user with that role as it is ({add}).",
            name=name,
            add=f"etcdpanel etcd-user add {now.clients.cluster} {name} --role {name}",
        )
        raise field_error("name", "role_exists", text)


def _application_warnings(
    change: AuthChange, now: PlanningContext
) -> Iterator[Problem]:
    if change.name in now.state.users:
        yield _application_exists_warning(change, now.state)
    if not now.state.enabled and (sign := now.sign_of_clients):
        yield not_enforced_warning(now.clients.cluster, sign)
    if not is_application(change.name, now.state):
        yield from prefix_warnings(change.name, change.grant[0].keys, now.state)


def _application_exists_warning(change: AuthChange, state: AuthState) -> Problem:
    text = say(
        "The user {name} already exists. Continuing replaces it, so that clients with "
        "its present password can no longer log in.",
        name=change.name,
    )
    if is_application(change.name, state):
        effect = say("Continuing only issues another certificate for it.")
        if change.password:
            effect = PASSWORD_REPLACED
        text = join_sentences(
            say("The application {name} already exists.", name=change.name),
            describe_access(change.name, state.permissions_of(change.name)),
            say("It keeps exactly that access."),
            effect,
        )
    return warning("application_exists", text)


def _roles_of(state: AuthState, user: str) -> tuple[str, ...]:
    if user not in state.users:
        raise no_such_user_error(user)
    return state.users[user]


def no_such_user_error(user: str) -> NotFoundError:
    text = say("etcd has no user named {name}.", name=user)
    return NotFoundError(text, code="no_such_etcd_user")


def no_such_role_error(role: str) -> NotFoundError:
    return NotFoundError(_no_such_role(role), code="no_such_role")


def _no_such_role(role: str) -> Text:
    return say("etcd has no role named {name}.", name=role)


def _require_ordinary_role(state: AuthState, role: str) -> None:
    if role == ROOT:
        text = say("The role root allows everything. It cannot be changed or removed.")
        raise ConflictError(text, code="needed_by_panel")
    if role not in state.roles:
        raise no_such_role_error(role)


def _refuse_if_needed(user: str, clients: Clients) -> None:
    if user == ROOT:
        text = say("etcd and the panel need the user root with the role root.")
        raise ConflictError(text, code="needed_by_panel")
    if user == clients.panel_user:
        raise _panel_user_error(user)


def _panel_user_error(user: str) -> ConflictError:
    return ConflictError(
        say(
            "The panel logs in as {user}, so this change would lock it out.",
            user=user,
        ),
        code="needed_by_panel",
        advice=say(
            "Set other etcd credentials for the panel first. With TLS, you can remove "
            "its credentials instead."
        ),
    )


_PLANNERS: Mapping[
    ChangeKind, Callable[[AuthChange, PlanningContext], Iterable[AuthCall]]
] = {
    ChangeKind.ENABLE: _enable,
    ChangeKind.DISABLE: _disable,
    ChangeKind.ADD_USER: _add_user,
    ChangeKind.CHANGE_USER: _change_user,
    ChangeKind.REMOVE_USER: _remove_user,
    ChangeKind.ADD_ROLE: _add_role,
    ChangeKind.CHANGE_ROLE: _change_role,
    ChangeKind.REMOVE_ROLE: _remove_role,
    ChangeKind.ADD_APPLICATION: _add_application,
}
