"""An application: an etcd user and a role of one name, with access to one prefix."""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum

from clusters.core.auth.change import MAX_KEY_BYTES
from clusters.core.auth.clients import warning
from clusters.core.auth.permissions import (
    Access,
    KeyRange,
    Permission,
    Scope,
    format_key,
    parse_key,
)
from clusters.core.auth.state import ALL_KEYS_ROLE, AuthState
from clusters.core.errors import Problem, field_problem
from clusters.core.text import say
from clusters.core.tls.client_certificates import DEFAULT_DAYS, validate_request


class Login(StrEnum):
    """How an application proves its name.

    With TLS, a password comes with a gateway certificate, which names no user.
    """

    CERTIFICATE = "certificate"
    PASSWORD = "password"  # noqa: S105 (the name of a choice)


@dataclass(frozen=True, kw_only=True, slots=True)
class Application:
    """An application; `prefix` is in the notation of `format_key`."""

    name: str
    prefix: str
    login: Login

    @property
    def permission(self) -> Permission:
        return Permission(KeyRange.of_prefix(parse_key(self.prefix)))

    @property
    def key_prefix(self) -> str:
        """Return the prefix as plain text."""
        return parse_key(self.prefix).decode()

    @property
    def example_key(self) -> str:
        return _key_under(self.key_prefix)


@dataclass(frozen=True, kw_only=True, slots=True)
class ApplicationRequest:
    """An application to add. Without `prefix`, it gets /NAME/. Without `login`, it gets
    a certificate if the cluster has TLS. `days` is the certificate's lifetime.
    """

    name: str
    prefix: str | None = None
    login: str = ""
    days: int = DEFAULT_DAYS
    accept: tuple[str, ...] = ()


def validate_application(
    request: ApplicationRequest, *, has_tls: bool
) -> Iterator[Problem]:
    """Yield the problems that do not depend on etcd's users and roles."""
    name, login = request.name.strip(), request.login.strip().lower()
    # Also without TLS: the user may need a certificate of its name later.
    yield from validate_request(name, request.days)
    if ":" in name:
        text = say("Leave out the colon: etcdctl takes what follows as the password.")
        yield field_problem("name", "invalid", text)
    if name == ALL_KEYS_ROLE:
        text = say("The name {name} is reserved for a role of the panel.", name=name)
        yield field_problem("name", "name_reserved", text)
    if request.prefix is not None:
        yield from _prefix_problems(request.prefix.strip())
    if login not in {"", *Login}:
        yield field_problem("login", "invalid", say("Choose certificate or password."))
    elif login == Login.CERTIFICATE and not has_tls:
        text = say("A certificate needs TLS. Choose a password, or enable TLS first.")
        yield field_problem("login", "tls_not_enabled", text)


def resolve_application(request: ApplicationRequest, *, has_tls: bool) -> Application:
    """Return the application of a valid request, with the defaults filled in."""
    name = request.name.strip()
    prefix = f"/{name}/" if request.prefix is None else request.prefix.strip()
    default = Login.CERTIFICATE if has_tls else Login.PASSWORD
    return Application(
        name=name,
        prefix=format_key(parse_key(prefix)),
        login=Login(request.login.strip().lower() or default),
    )


def find_application(
    name: str, state: AuthState, login: Login = Login.PASSWORD
) -> Application | None:
    """Return the application that a user is; etcd does not tell how it logs in."""
    permissions = state.roles.get(name, ())
    is_alone = state.users.get(name) == (name,) and len(permissions) == 1
    if not is_alone or not _is_writable_prefix(permissions[0]):
        return None
    prefix = format_key(permissions[0].keys.key)
    return Application(name=name, prefix=prefix, login=login)


def choose_example_key(user: str, state: AuthState) -> str:
    """Return a key under a prefix that the user may read and write, or else hello."""
    writable = filter(_is_writable_prefix, state.permissions_of(user))
    return _key_under(next((each.keys.key.decode() for each in writable), ""))


def renewal_warnings(*, has_tls: bool) -> Iterator[Problem]:
    """Yield the warnings about new credentials, before their kind is chosen."""
    text = say("A new password replaces the present one, which then stops working.")
    yield warning("application_exists", text)
    if has_tls:
        text = say("Earlier certificates stay valid until you revoke them.")
        yield warning("earlier_certificates", text)


def is_open_ended(prefix: str) -> bool:
    """Return whether the prefix ends within a word, as /app does within /app2."""
    return prefix[-1:].isalnum()


def _prefix_problems(prefix: str) -> Iterator[Problem]:
    if not prefix:
        text = say("Enter a prefix, such as /app/. An empty one would mean all keys.")
        yield field_problem("prefix", "required", text)
    elif not prefix.isprintable() or not _is_text(parse_key(prefix)):
        text = say("Use printable characters. For other prefixes, add a role instead.")
        yield field_problem("prefix", "invalid", text)
    elif len(parse_key(prefix)) > MAX_KEY_BYTES:
        text = say("Use at most {most} bytes.", most=MAX_KEY_BYTES)
        yield field_problem("prefix", "too_long", text)
    elif prefix.endswith("*"):
        text = say(
            "Leave out the *: a prefix covers all keys that begin with it. If the keys "
            "contain an asterisk, write it as {escape}.",
            escape=r"\x2a",
        )
        yield field_problem("prefix", "invalid", text)


def _key_under(prefix: str) -> str:
    return f"{prefix}/hello" if is_open_ended(prefix) else f"{prefix}hello"


def _is_writable_prefix(permission: Permission) -> bool:
    is_prefix = permission.keys.scope == Scope.PREFIX and _is_text(permission.keys.key)
    return is_prefix and permission.access == Access.READWRITE


def _is_text(key: bytes) -> bool:
    return key.decode(errors="surrogateescape").isprintable()
