"""Response serializers for etcd's authentication, users and roles."""

from rest_framework.serializers import (
    BooleanField,
    CharField,
    DateTimeField,
    ListField,
)

from clusters.api.responses.base import Answer


class PermissionAnswer(Answer):
    """A role's access to a key or a range of keys."""

    access = CharField(help_text="`read`, `write` or `readwrite`.")
    scope = CharField(help_text="`key`, `prefix`, `range`, `from_key` or `all`.")
    key = CharField(
        help_text="UTF-8 text, with `\\xNN` for any byte and `\\\\` for a backslash."
    )
    range_end = CharField(help_text="The first key after the range; `\\x00` for none.")
    description = CharField(help_text="The keys in words.")


class EtcdUserAnswer(Answer):
    """An etcd user."""

    name = CharField()
    roles = ListField(child=CharField())
    has_certificate = BooleanField(help_text="A valid client certificate has its name.")
    is_panel_user = BooleanField(help_text="The panel has this user's password.")
    is_protected = BooleanField(help_text="It cannot be removed or lose the root role.")


class EtcdRoleAnswer(Answer):
    """An etcd role."""

    name = CharField()
    permissions = PermissionAnswer(many=True)
    users = ListField(child=CharField())
    is_protected = BooleanField(help_text="It cannot be changed or removed.")


class AuthAnswer(Answer):
    """The authentication state that etcd reports."""

    enabled = BooleanField()
    users = EtcdUserAnswer(many=True)
    roles = EtcdRoleAnswer(many=True)
    certificates_without_access = ListField(
        child=CharField(),
        help_text="Names of valid certificates that authentication refuses.",
    )
    gateway_certificates = ListField(
        child=CharField(),
        help_text="Names of valid certificates whose clients also need a password.",
    )


class AuthEventAnswer(Answer):
    """A change to users or roles that was made through the panel."""

    at = DateTimeField()
    actor = CharField()
    via = CharField()
    description = CharField()
    is_confirmed = BooleanField(help_text="False if etcd's answer never arrived.")
