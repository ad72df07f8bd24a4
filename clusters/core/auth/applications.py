"""An application: an etcd user and a role of one name, with access to one prefix."""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum

from clusters.core.auth.change import MAX_KEY_BYTES
from clusters.core.auth.clients import warning
from clusters.core.auth.descriptions import describe_access
from clusters.core.auth.permissions import (
    Access,
    KeyRange,
    Permission,
    Scope,
    format_key,
    parse_key,
)
from clusters.core.auth.state import ALL_KEYS_ROLE, ROOT, AuthState
from clusters.core.errors import Problem, field_problem
from clusters.core.text import Text, say
from clusters.core.tls.client_certificates import DEFAULT_DAYS, validate_request

PASSWORD_REPLACED = say(
    "A new password replaces the present one, which then stops working."
)


class Login(StrEnum):
    """How an application proves its name.

    With TLS, a password comes with a gateway certificate, which names no user.
    """

    CERTIFICATE = "certificate"
    PASSWORD = "password"  # noqa: S105 (the name of a choice)


@dataclass(frozen=True, kw_only=True, slots=True)
class Application:
    """An application; `prefix` is in the notation of `format_key`.

    Once its roles were changed, it has `permissions`, and `prefix` is the one that
    suits the examples best, or empty.
    """

    name: str
    prefix: str
    login: Login
    permissions: tuple[Permission, ...] | None = None

    @property
    def can_write(self) -> bool:
        """Return whether it may write and read the key of the examples."""
        wanted = Permission(KeyRange(self.example_key.encode()))
        held = (self.permission,) if self.permissions is None else self.permissions
        return any(each.covers(wanted) for each in held)

    @property
    def access(self) -> Text:
        if self.permissions is not None:
            return describe_access(self.name, self.permissions)
        return say(
            "The etcd user {user} may read and write the keys under {prefix}.",
            user=self.name,
            prefix=self.prefix,
        )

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

    One that exists gets new credentials, and keeps its access. With `must_exist`, none
    is added.
    """

    name: str
    prefix: str | None = None
    login: str = ""
    days: int = DEFAULT_DAYS
    accept: tuple[str, ...] = ()
    must_exist: bool = False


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
    if not is_application(name, state):
        return None
    held = state.permissions_of(name)
    # Those of its own role first, since it was added with one of them
    prefixes = [p for p in (*state.roles.get(name, ()), *held) if _is_text_prefix(p)]
    best = min(prefixes, key=lambda p: p.access != Access.READWRITE, default=None)
    is_as_added = best is not None and held == (best,) and _is_writable_prefix(best)
    return Application(
        name=name,
        prefix=format_key(best.keys.key) if best else "",
        login=login,
        permissions=None if is_as_added else held,
    )


def is_application(name: str, state: AuthState) -> bool:
    """Return whether a user has a role of its own name, whatever that allows by now."""
    return name != ROOT and name in state.users.get(name, ())


def choose_example_key(user: str, state: AuthState) -> str:
    """Return a key under a prefix that the user may read and write, or else hello."""
    writable = filter(_is_writable_prefix, state.permissions_of(user))
    return _key_under(next((each.keys.key.decode() for each in writable), ""))


def renewal_warnings(*, has_tls: bool) -> Iterator[Problem]:
    """Yield the warnings about new credentials, before their kind is chosen."""
    yield warning("application_exists", PASSWORD_REPLACED)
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
    elif "*" in prefix:
        text = say(
            "Leave out the *: a prefix covers all keys that begin with it. If the keys "
            "contain an asterisk, write it as {escape}.",
            escape=r"\x2a",
        )
        yield field_problem("prefix", "invalid", text)


def _key_under(prefix: str) -> str:
    return f"{prefix}/hello" if is_open_ended(prefix) else f"{prefix}hello"


def _is_writable_prefix(permission: Permission) -> bool:
    return _is_text_prefix(permission) and permission.access == Access.READWRITE


def _is_text_prefix(permission: Permission) -> bool:
    return permission.keys.scope == Scope.PREFIX and _is_text(permission.keys.key)


def _is_text(key: bytes) -> bool:
    return key.decode(errors="surrogateescape").isprintable()
