"""User admin: Django's user forms extended with the panel's roles."""

from collections.abc import Iterable
from typing import Any

from allauth.account import admin as account_admin
from allauth.mfa import admin as mfa_admin
from allauth.socialaccount import admin as social_admin
from django import forms
from django.contrib import admin, messages
from django.contrib.auth.admin import GroupAdmin, UserAdmin
from django.contrib.auth.forms import AdminUserCreationForm, UserChangeForm
from django.contrib.auth.models import Group, User
from django.core.exceptions import PermissionDenied
from django.http import HttpRequest, HttpResponse
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters.actions.accounts.users import (
    get_active_superuser_ids,
    require_other_superuser,
    set_viewer,
)
from clusters.admin.audit import AuditedAdmin
from clusters.core.errors import ConflictError
from clusters.form_edits import EditForm
from clusters.models.roles import is_viewer, role_of
from clusters.queries.accounts import ROLES
from clusters.queries.login_methods import is_oidc_user
from clusters.queries.revocations import (
    build_demotion_notes,
    build_disabling_note,
    describe_others_tokens,
)
from clusters.queries.texts import translate


def _role_field() -> forms.BooleanField:
    return forms.BooleanField(
        label=_("Read-only (Viewer)"),
        required=False,
        help_text=_(
            "Cannot make changes in the web UI, the REST API or the admin site."
        ),
    )


class _ReleasedInputName(forms.BaseForm):
    """Keeps the input's name: a script that set the old one would add an Operator."""

    def add_prefix(self, field_name: str) -> str:
        is_role = field_name == "is_viewer"
        return super().add_prefix("only_looks" if is_role else field_name)


class NewUserForm(_ReleasedInputName, AdminUserCreationForm):
    """Form for a new user, who is unrestricted unless marked as a viewer."""

    is_viewer = _role_field()


class UserForm(EditForm, _ReleasedInputName, UserChangeForm):
    """User form that rejects changes leaving nobody able to manage users."""

    is_viewer = _role_field()

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        if "is_viewer" in self.fields:  # absent on the read-only form
            self.fields["is_viewer"].initial = is_viewer(self.instance)

    def clean(self) -> dict[str, Any]:
        cleaned: dict[str, Any] = super().clean() or {}
        if cleaned.get("is_viewer") and cleaned.get("is_superuser"):
            self.add_error("is_viewer", gettext("Admins have all permissions."))
        for name in ("is_active", "is_superuser"):
            if not cleaned.get(name, True):
                self._protect_last_admin(name)
        return cleaned

    def _protect_last_admin(self, field: str) -> None:
        try:
            require_other_superuser(self.instance)
        except ConflictError as error:
            self.add_error(field, translate(error.text))


class GroupForm(EditForm, forms.ModelForm):
    """A group's name and permissions."""


admin.site.unregister(User)
admin.site.unregister(Group)
# Their pages would show secrets, remove second factors and link identities to any user.
admin.site.unregister(
    [
        *(account_admin.EmailAddress, mfa_admin.Authenticator),
        *(social_admin.SocialAccount, social_admin.SocialApp, social_admin.SocialToken),
    ]
)


class _AccessAdmin(AuditedAdmin):
    """Changes need the Admin role: with them, staff could grant it to themselves."""

    def has_add_permission(self, request: HttpRequest) -> bool:
        return self.has_change_permission(request)

    def has_change_permission(self, request: HttpRequest, obj: Any = None) -> bool:
        return request.user.is_superuser

    def has_delete_permission(self, request: HttpRequest, obj: Any = None) -> bool:
        return self.has_change_permission(request)


@admin.register(Group)
class PanelGroupAdmin(_AccessAdmin, GroupAdmin):
    """Django's group admin with plain select widgets."""

    form = GroupForm
    filter_horizontal = ()


@admin.register(User)
class PanelUserAdmin(_AccessAdmin, UserAdmin):
    """Django's user admin with the panel's role added."""

    form = UserForm
    add_form = NewUserForm
    list_display = ("username", "role", "is_active", "is_staff", "last_login")
    list_select_related = ("restriction",)
    # Django's two-pane selector does not work with screen readers.
    filter_horizontal = ()
    readonly_fields = ("last_login", "date_joined")

    def get_fieldsets(self, request: HttpRequest, obj: User | None = None) -> Any:
        """Insert the viewer field before the fields that grant further rights."""
        return [
            (title, {**shown, "fields": tuple(_with_role(shown["fields"]))})
            for title, shown in super().get_fieldsets(request, obj)
        ]

    def get_readonly_fields(self, request: HttpRequest, obj: User | None = None) -> Any:
        """Leave the access of an OpenID Connect account to its groups."""
        fields = tuple(super().get_readonly_fields(request, obj))
        if obj is None or not is_oidc_user(obj.pk):
            return fields
        return (*fields, "is_active", "is_viewer", "is_staff", "is_superuser")

    def user_change_password(
        self,
        request: HttpRequest,
        id: str,  # noqa: A002 (Django's signature)
        form_url: str = "",
    ) -> HttpResponse:
        user = self.get_object(request, id)
        if user is not None and is_oidc_user(user.pk):
            raise PermissionDenied
        return super().user_change_password(request, id, form_url)

    def save_model(
        self,
        request: HttpRequest,
        obj: User,
        form: Any,
        change: bool,  # noqa: FBT001 (Django's signature)
    ) -> None:
        if change and "is_active" in form.changed_data and not obj.is_active:
            note = build_disabling_note(obj.pk, obj.username)
            messages.warning(request, translate(note.text))
        elif change and "is_superuser" in form.changed_data and not obj.is_superuser:
            for note in build_demotion_notes(obj.pk):
                messages.warning(request, translate(note.text))
        # A login or another admin may have changed the row since it was read.
        columns = {field.name for field in self.opts.concrete_fields}
        obj.save(update_fields=columns & set(form.changed_data) if change else None)
        if "is_viewer" in form.changed_data:
            set_viewer(obj, viewer=form.cleaned_data["is_viewer"])

    def get_deleted_objects(
        self, objs: Iterable[Any], request: HttpRequest
    ) -> tuple[Any, Any, Any, list[str]]:
        """Protect the last superuser who can log in."""
        users = list(objs)
        found = super().get_deleted_objects(users, request)
        deleted, counts, perms_needed, protected = found
        if not get_active_superuser_ids() - {user.pk for user in users}:
            last = gettext("the last admin who can log in")
            protected = [*protected, last]
        others = (describe_others_tokens(user.pk) for user in users)
        deleted += map(translate, filter(None, others))
        return deleted, counts, perms_needed, protected

    @admin.display(description=_("Read-only (Viewer)"), boolean=True)
    def is_viewer(self, user: User) -> bool:
        """Show the viewer flag on the read-only form."""
        return is_viewer(user)

    @admin.display(description=_("role"))
    def role(self, user: User) -> str:
        return str(ROLES[role_of(user)][0])


def _with_role(fields: Iterable[Any]) -> Iterable[Any]:
    for field in fields:
        yield field
        if field in {"is_active", "password2"}:
            yield "is_viewer"
