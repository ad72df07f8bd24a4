"""The forms that change authentication: what each shows, and the change it requests."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any

from django.http import QueryDict
from django.utils.functional import Promise
from django.utils.translation import gettext_lazy as _

from clusters.core.auth.change import AuthChange, ChangeKind
from clusters.core.auth.clients import (
    disabling_warning,
    enabling_warnings,
    gateway_warning,
)
from clusters.core.auth.gateway_steps import gateway_steps
from clusters.core.auth.permissions import Access, Permission, build_permission
from clusters.core.auth.state import ROOT
from clusters.core.errors import Problem, SpecError
from clusters.core.text import Text, say
from clusters.core.tls_state import TlsMode
from clusters.queries.authentication import cluster_clients
from clusters.queries.clusters.client_commands import (
    describe_location,
    main_location,
    snippet_target,
)
from clusters.queries.clusters.detail import cluster_page
from clusters.queries.texts import translate
from clusters.web.auth.state import ShownState

Context = dict[str, Any]

# Separates the two ends of a range; `format_key` never returns it.
RANGE_SEPARATOR = "\t"


@dataclass(frozen=True, kw_only=True, slots=True)
class AuthForm:
    """One form page. Its `subject` is the user or role in the URL's `name` parameter.

    `context` may return `warnings`, which are shown before the form is submitted.
    """

    path: str
    url_name: str
    done: str | Promise
    parse: Callable[[QueryDict, str], AuthChange]
    context: Callable[[str, ShownState, str], Context] = lambda *_arguments: {}
    needs_subject: bool = False

    @property
    def template(self) -> str:
        return f"clusters/auth/{self.url_name}.html"


def _enable(data: QueryDict, _subject: str) -> AuthChange:
    return AuthChange(
        kind=ChangeKind.ENABLE,
        password=_password(data, "root_password"),
        create_users="create_users" in data,
    )


def _enable_context(name: str, shown: ShownState, _subject: str) -> Context:
    clients = cluster_clients(name)
    # Refused certificates are listed beside the option that admits them.
    warnings = enabling_warnings(replace(clients, names=()), shown.state)
    return {
        "warnings": (gateway_warning(name, clients.tls), *warnings),
        **_gateway_context(name),
        "has_tls": clients.tls == TlsMode.ON,
        "has_root": ROOT in shown.state.users,
    }


def _gateway_context(name: str) -> Context:
    cluster = cluster_page(name)
    target = snippet_target(cluster, wants_login=True)
    steps = gateway_steps(name, target) if target.endpoints else ()
    return {
        "gateway_steps": [
            {"key": s.key, "text": translate(s.text), "code": s.code} for s in steps
        ],
        "endpoints_note": describe_location(main_location(cluster)),
    }


def _add_user(data: QueryDict, _subject: str) -> AuthChange:
    return AuthChange(
        kind=ChangeKind.ADD_USER,
        name=data.get("name", "").strip(),
        password=_password(data, "password"),
        no_password="no_password" in data,
        grant_roles=tuple(data.getlist("roles")),
    )


def _change_user(data: QueryDict, subject: str) -> AuthChange:
    """Request only what differs from the form as it was shown."""
    wanted, held = data.getlist("roles"), data.getlist("held")
    return AuthChange(
        kind=ChangeKind.CHANGE_USER,
        name=subject,
        password=_password(data, "password"),
        grant_roles=tuple(role for role in wanted if role not in held),
        revoke_roles=tuple(role for role in held if role not in wanted),
    )


def _roles_context(_name: str, shown: ShownState, _subject: str) -> Context:
    """Offer each role with its permissions, and root last."""
    roles = {role.name: role.permissions for role in shown.view.roles}
    roles.pop(ROOT, None)
    return {"role_choices": [*roles.items(), (ROOT, ())]}


def _user_context(name: str, shown: ShownState, subject: str) -> Context:
    user = shown.view.user(subject)
    return {"etcd_user": user, **_roles_context(name, shown, subject)}


def _add_role(data: QueryDict, _subject: str) -> AuthChange:
    name = data.get("name", "").strip()
    return AuthChange(kind=ChangeKind.ADD_ROLE, name=name, grant=_granted(data))


def _change_role(data: QueryDict, subject: str) -> AuthChange:
    ranges = (value.partition(RANGE_SEPARATOR) for value in data.getlist("revoke"))
    return AuthChange(
        kind=ChangeKind.CHANGE_ROLE,
        name=subject,
        grant=_granted(data),
        revoke=tuple(build_permission(key, end=end) for key, _tab, end in ranges),
    )


def _role_context(_name: str, shown: ShownState, subject: str) -> Context:
    role = shown.view.role(subject)
    rows = [(p, f"{p.key}{RANGE_SEPARATOR}{p.range_end}") for p in role.permissions]
    return {"role": role, "permissions": rows}


def _granted(data: QueryDict) -> tuple[Permission, ...]:
    """Return the permission that was entered; an empty key never means all keys."""
    key, scope, access = (data.get(field, "") for field in ("key", "scope", "access"))
    if scope == "all" and key:
        raise _invalid("key", say("Leave the key empty to grant access to all keys."))
    if scope != "all" and not key:
        return ()
    if access not in set(Access) or scope not in {"key", "prefix", "all"}:
        raise _invalid("key", say("Choose the access and the keys from the lists."))
    return (build_permission(key, access=access, prefix=scope != "key"),)


def _password(data: QueryDict, field: str) -> str | None:
    password = data.get(field, "")
    if password != data.get("repeated", ""):
        raise _invalid(field, say("The two passwords differ."))
    return password or None


def _invalid(field: str, text: Text) -> SpecError:
    return SpecError([Problem(field=field, code="invalid", text=text)])


FORMS = (
    AuthForm(
        path="enable-auth/",
        url_name="enable_auth",
        done=_("Authentication is enabled."),
        parse=_enable,
        context=_enable_context,
    ),
    AuthForm(
        path="disable-auth/",
        url_name="disable_auth",
        done=_("Authentication is disabled."),
        parse=lambda *_arguments: AuthChange(kind=ChangeKind.DISABLE),
        context=lambda name, *_rest: {
            "warnings": (disabling_warning(cluster_clients(name)),)
        },
    ),
    AuthForm(
        path="auth/add-user/",
        url_name="add_etcd_user",
        done=_("The etcd user was added."),
        parse=_add_user,
        context=_roles_context,
    ),
    AuthForm(
        path="auth/user/",
        url_name="etcd_user",
        done=_("The etcd user was changed."),
        parse=_change_user,
        context=_user_context,
        needs_subject=True,
    ),
    AuthForm(
        path="auth/remove-user/",
        url_name="remove_etcd_user",
        done=_("The etcd user was removed."),
        parse=lambda _data, user: AuthChange(kind=ChangeKind.REMOVE_USER, name=user),
        context=_user_context,
        needs_subject=True,
    ),
    AuthForm(
        path="auth/add-role/",
        url_name="add_etcd_role",
        done=_("The role was added."),
        parse=_add_role,
    ),
    AuthForm(
        path="auth/role/",
        url_name="etcd_role",
        done=_("The role was changed."),
        parse=_change_role,
        context=_role_context,
        needs_subject=True,
    ),
    AuthForm(
        path="auth/remove-role/",
        url_name="remove_etcd_role",
        done=_("The role was removed."),
        parse=lambda _data, role: AuthChange(kind=ChangeKind.REMOVE_ROLE, name=role),
        context=_role_context,
        needs_subject=True,
    ),
)
