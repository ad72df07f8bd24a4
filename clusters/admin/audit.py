"""Record the changes that Django's own admin pages make to users and groups."""

from typing import Any

from django.contrib import admin
from django.contrib.auth.models import Group, User
from django.db import transaction
from django.db.models import QuerySet
from django.http import HttpRequest

from clusters.actions.audit import record, record_addition, record_change
from clusters.actions.audit.decorators import Subject
from clusters.actions.audit.subjects import describe_user
from clusters.admin.action_helpers import get_actor

_BEFORE = "audit_subject"


class AuditedDeletionAdmin(admin.ModelAdmin):
    """Records each row that it deletes."""

    def delete_model(self, request: HttpRequest, obj: Any) -> None:
        action, before = f"{self.opts.model_name}.delete", _describe(obj)
        record(get_actor(request), action, target=before.target, old=before.settings)
        super().delete_model(request, obj)

    @transaction.atomic
    def delete_queryset(self, request: HttpRequest, queryset: QuerySet[Any]) -> None:
        for row in queryset:
            self.delete_model(request, row)


class AuditedAdmin(AuditedDeletionAdmin):
    """Adds an audit entry wherever Django adds to its own history."""

    def get_object(self, request: HttpRequest, *args: Any, **kwargs: Any) -> Any:
        row = super().get_object(request, *args, **kwargs)
        if row is not None and request.method == "POST":
            vars(request).setdefault(_BEFORE, _describe(row))
        return row

    def log_addition(self, request: HttpRequest, obj: Any, message: Any) -> Any:
        action = f"{self.opts.model_name}.create"
        record_addition(get_actor(request), action, _describe(obj))
        return super().log_addition(request, obj, message)

    def log_change(self, request: HttpRequest, obj: Any, message: Any) -> Any:
        action, before = f"{self.opts.model_name}.change", vars(request)[_BEFORE]
        record_change(get_actor(request), action, before, _describe(obj))
        return super().log_change(request, obj, message)


def _describe(row: User | Group) -> Subject:
    if isinstance(row, Group):
        settings = {"name": row.name, "permissions": _list_codenames(row.permissions)}
        return Subject(target=row.name, settings=settings)
    extra = {
        "full_name": row.get_full_name(),
        "local_login": row.has_usable_password(),
        "groups": sorted(row.groups.values_list("name", flat=True)),
        "permissions": _list_codenames(row.user_permissions),
    }
    return Subject(
        target=row.username, settings={**describe_user(row).settings, **extra}
    )


def _list_codenames(permissions: Any) -> list[str]:
    return sorted(permissions.values_list("codename", flat=True))
