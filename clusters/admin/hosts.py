"""Host admin: add and edit hosts, and delete those without members."""

import os
from collections.abc import Iterable
from typing import Any, ClassVar
from urllib.parse import urlsplit

from django import forms
from django.contrib import admin, messages
from django.core.exceptions import ValidationError
from django.db.models import Count, QuerySet
from django.db.models.deletion import ProtectedError
from django.http import HttpRequest, HttpResponse, HttpResponseRedirect
from django.template.defaultfilters import filesizeformat
from django.urls import reverse
from django.utils.html import format_html
from django.utils.translation import gettext
from django.utils.translation import gettext_lazy as _

from clusters.actions import accept_engine
from clusters.admin.action_helpers import get_actor, row_action
from clusters.admin.links import list_link, row_link
from clusters.admin.readonly import HostKindFilter, StatusFilter, format_stored_text
from clusters.core.errors import BackendError
from clusters.core.hosts.access import Authentication
from clusters.core.hosts.systemd_layout import volumes_dir
from clusters.core.names import is_dns_label
from clusters.core.network.engine_address import TLS_VARIABLES, engine_url, is_local_url
from clusters.core.provisioning.validation import dns_label_message
from clusters.core.spec import HostKind
from clusters.form_edits import EditForm
from clusters.models import Host, Member
from clusters.queries.codes import translate_code
from clusters.queries.hosts.usage import preview_host_removal
from clusters.queries.texts import translate


class HostForm(EditForm, forms.ModelForm):
    """Form for a Docker host that uses the worker's own Docker configuration."""

    class Meta:
        """The kind is not a field, because only Docker hosts can be added here."""

        model = Host
        fields: ClassVar[list[str]] = ["name", "address", "image_repository"]

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        if self.instance.pk is None:
            # Only the built-in Docker host may have its address auto-detected.
            self.fields["address"].help_text = format_html(
                '{} <a href="{}">{}</a>',
                gettext(
                    "unix:///PATH, tcp://HOST:PORT or ssh://USER@HOST, as for "
                    "DOCKER_HOST."
                ),
                reverse("add_host"),
                gettext("Add an SSH machine, or an engine with its own credentials"),
            )

    def clean_name(self) -> str:
        name: str = self.cleaned_data["name"]
        if not is_dns_label(name):
            raise ValidationError(translate(dns_label_message()), code="name_invalid")
        return name

    def clean_address(self) -> str:
        address: str = self.cleaned_data["address"]
        is_new = self.instance.pk is None
        return _validate_address(address) if address or is_new else address


def _validate_address(address: str) -> str:
    try:
        url = engine_url(address)
    except BackendError as error:
        parts = (error.text, error.advice) if address else (error.advice,)
        message = " ".join(map(translate, parts))
        raise ValidationError(message, code="address_invalid") from error
    has_tls = any(os.environ.get(name) for name in TLS_VARIABLES)
    if url.startswith("tcp:") and not is_local_url(url) and not has_tls:
        raise ValidationError(
            gettext(
                "Plain tcp:// is accepted only for this machine: anyone who can "
                "reach the address controls the engine. Use ssh://user@%(host)s, or "
                "start the panel with DOCKER_CERT_PATH for TLS."
            ),
            code="address_without_tls",
            params={"host": urlsplit(url).hostname},
        )
    return url


@admin.register(Host)
class HostAdmin(admin.ModelAdmin):
    """Admin for the hosts that run members."""

    form = HostForm
    list_display = ("name", "usable", "kind", "address", "member_count", "created_at")
    list_filter = (("kind", HostKindFilter), StatusFilter)
    search_fields = ("name", "address")
    actions = ("accept_engine",)
    fields = ("name", "address", "image_repository")
    display_fields = (
        "kind",
        "page",
        "members_here",
        "last_seen",
        "engine",
        "versions",
        "disk",
        "created_at",
    )

    def get_fields(self, request: HttpRequest, obj: Host | None = None) -> Any:
        if obj is None:
            return self.fields
        # The host's page checks a new address against the stored credentials.
        is_plain = obj.authentication == Authentication.ENVIRONMENT
        is_editable = obj.kind == HostKind.DOCKER and is_plain
        folder = ("members_data",) if HostKind(obj.kind).capabilities.units else ()
        editable = self.fields if is_editable else ("name",)
        return (*editable, *self.display_fields, *folder)

    def get_readonly_fields(
        self, request: HttpRequest, obj: Host | None = None
    ) -> tuple[str, ...]:
        """Make the name read-only: it labels every resource created on the host."""
        return ("name", *self.display_fields, "members_data") if obj else ()

    def save_model(
        self,
        request: HttpRequest,
        obj: Host,
        form: Any,
        change: bool,  # noqa: FBT001 (Django's signature)
    ) -> None:
        if not change:
            obj.kind = HostKind.DOCKER
        # A host check may have pinned an ID since the row was read.
        obj.save(update_fields=form.changed_data if change else None)

    def render_change_form(
        self, request: HttpRequest, context: dict[str, Any], *args: Any, **kwargs: Any
    ) -> HttpResponse:
        context |= {"show_save_and_add_another": False}
        return super().render_change_form(request, context, *args, **kwargs)

    @row_action(_("Accept the new engine"))
    def accept_engine(self, request: HttpRequest, host: Host) -> str:
        """Accept a different Docker engine found at the host's address."""
        accept_engine(get_actor(request), host.name)
        message = gettext("Accepted the engine of %s. Checking the host again.")
        return message % host.name

    # Deletion

    def get_deleted_objects(
        self, objs: Iterable[Any], request: HttpRequest
    ) -> tuple[list[str], dict[str, int], set[str], list[str]]:
        """Let observations be deleted with the host, but protect members and data."""
        hosts = list(objs)
        members = Member.objects.filter(host__in=hosts).select_related("cluster")
        protected = [
            str(row_link(m, f"{m.host} / {m.cluster} / {m.name}")) for m in members
        ]
        protected += [
            str(_page_link("remove_host", host, translate(conflict.text)))
            for host in hosts
            if not members and (conflict := preview_host_removal(host.name))
        ]
        # A host that was added with a login of its own is for admins only.
        can_delete = self.has_delete_permission(request) and (
            getattr(request.user, "is_superuser", False)
            or all(host.authentication == Authentication.ENVIRONMENT for host in hosts)
        )
        perms_needed = set() if can_delete else {str(self.opts.verbose_name)}
        names = [str(row_link(host)) for host in hosts]
        return (
            names,
            {str(self.opts.verbose_name_plural): len(hosts)},
            perms_needed,
            protected,
        )

    def delete_view(
        self,
        request: HttpRequest,
        object_id: str,
        extra_context: dict[str, Any] | None = None,
    ) -> HttpResponse:
        try:
            return super().delete_view(request, object_id, extra_context)
        except ProtectedError:
            messages.error(request, _HOST_IN_USE)
            return HttpResponseRedirect(request.get_full_path())

    def changelist_view(
        self, request: HttpRequest, extra_context: dict[str, Any] | None = None
    ) -> HttpResponse:
        try:
            return super().changelist_view(request, extra_context)
        except ProtectedError:
            messages.error(request, _HOST_IN_USE)
            return HttpResponseRedirect(request.get_full_path())

    # List columns

    def get_queryset(self, request: HttpRequest) -> QuerySet[Host]:
        rows: QuerySet[Host] = super().get_queryset(request)
        rows = rows.select_related("observation")
        return rows.annotate(member_count=Count("members"))

    @admin.display(description=_("usable"), boolean=True)
    def usable(self, host: Host) -> bool | None:
        return _facts(host).get("usable")

    @admin.display(description=_("members"), ordering="member_count")
    def member_count(self, host: Host) -> int:
        return int(vars(host)["member_count"])

    @admin.display(description=_("members"))
    def members_here(self, host: Host) -> str:
        message = gettext("%(count)s members") % {"count": self.member_count(host)}
        return list_link(Member, message, host__id__exact=host.pk)

    @admin.display(description=_("settings"))
    def page(self, host: Host) -> str:
        return _page_link("host", host, gettext("Open the host's page"))

    @admin.display(description=_("last seen"))
    def last_seen(self, host: Host) -> str:
        observation = getattr(host, "observation", None)
        if observation is None:
            return gettext("Not checked yet.")
        parts = [
            format_stored_text(observation.facts.get(name))
            for name in ("reason", "cure")
        ]
        return " ".join(
            [
                translate_code(observation.status),
                *(message for message in parts if message != "-"),
            ]
        )

    @admin.display(description=_("engine"))
    def engine(self, host: Host) -> str:
        return str(_facts(host).get("engine") or "-")

    @admin.display(description=_("Installed etcd versions"))
    def versions(self, host: Host) -> str:
        return ", ".join(_facts(host).get("versions", ())) or "-"

    @admin.display(description=_("Members' data"))
    def members_data(self, host: Host) -> str:
        return _page_link("edit_host", host, volumes_dir(host.data_folder))

    @admin.display(description=_("free disk space"))
    def disk(self, host: Host) -> str:
        free = _facts(host).get("disk_free")
        return "-" if free is None else filesizeformat(free)


def _page_link(url_name: str, host: Host, label: str) -> str:
    url = reverse(url_name, args=[host.name])
    return format_html('<a href="{}">{}</a>', url, label)


def _facts(host: Host) -> dict[str, Any]:
    observation = getattr(host, "observation", None)
    return observation.facts if observation else {}


_HOST_IN_USE = _("Nothing was deleted: the host has just been given a member.")
