"""Response serializers for etcd's authentication, users and roles."""

from clusters.api.responses.base import Answer
from clusters.api.responses.derived import derived_from, described
from clusters.queries.authentication import (
    AuthEventRow,
    AuthView,
    EtcdRoleRow,
    EtcdUserRow,
    PermissionRow,
)


@derived_from(PermissionRow)
class PermissionAnswer(Answer):
    """A role's access to a key or a range of keys."""

    access = described("`read`, `write` or `readwrite`.")
    scope = described("`key`, `prefix`, `range`, `from_key` or `all`.")
    key = described("UTF-8 text, with `\\xNN` for any byte and `\\\\` for a backslash.")
    range_end = described("The first key after the range; `\\x00` for none.")
    description = described("The keys in words.")


@derived_from(EtcdUserRow)
class EtcdUserAnswer(Answer):
    """An etcd user."""

    has_certificate = described("A valid client certificate has its name.")
    is_panel_user = described("The panel has this user's password.")
    is_protected = described("It cannot be removed or lose the root role.")


@derived_from(EtcdRoleRow)
class EtcdRoleAnswer(Answer):
    """An etcd role."""

    permissions = PermissionAnswer(many=True)
    is_protected = described("It cannot be changed or removed.")


@derived_from(AuthView)
class AuthAnswer(Answer):
    """The authentication state that etcd reports."""

    users = EtcdUserAnswer(many=True)
    roles = EtcdRoleAnswer(many=True)
    certificates_without_access = described(
        "Names of valid certificates that authentication refuses."
    )
    gateway_certificates = described(
        "Names of valid certificates whose clients also need a password."
    )


@derived_from(AuthEventRow)
class AuthEventAnswer(Answer):
    """A change to users or roles that was made through the panel."""

    is_confirmed = described("False if etcd's answer never arrived.")
