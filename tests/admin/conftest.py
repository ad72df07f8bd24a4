"""Admin site fixtures: staff users, two hosts and clusters on them."""

import re
from functools import cached_property

import pytest
from django.contrib.auth import get_user_model
from django.contrib.auth.models import Permission
from django.test import Client
from django.urls import reverse
from django.utils.html import strip_tags

from clusters import actions
from clusters.core.observed import HostFacts
from clusters.core.request import ClusterRequest
from clusters.models import Cluster, Host, Observation
from clusters.models.operation import Via

COMMAND_ACTOR = actions.Actor(user=None, via=Via.COMMAND)
LIST = reverse("admin:clusters_cluster_changelist")
ADD = reverse("admin:clusters_cluster_add")


class AdminClient:
    """Test client logged in to the admin site; its requests return `Page` objects."""

    def __init__(self, user):
        self.user = user
        self.client = Client()
        self.client.force_login(user)

    def get(self, path, **query):
        return Page(self.client.get(path, query))

    def post(self, path, **data):
        follow = data.pop("follow", False)
        return Page(self.client.post(path, data, follow=follow))

    def act(self, path, action, *rows, **data):
        chosen = [str(row.pk) for row in rows]
        return self.post(path, action=action, _selected_action=chosen, **data)


class Page:
    """Parsed response: status, redirect target, text and form errors."""

    def __init__(self, response):
        self.status = response.status_code
        self.redirect_url = response.headers.get("Location", "")
        self.html = response.content.decode()

    @cached_property
    def text(self):
        return " ".join(strip_tags(self.html).split())

    def error_at(self, field):
        pattern = rf'<ul class="errorlist" id="id_{re.escape(field)}_error">(.*?)</ul>'
        found = re.search(pattern, self.html, re.DOTALL)
        return " ".join(strip_tags(found.group(1)).split()) if found else ""

    @property
    def non_field_error(self):
        pattern = r'<ul class="errorlist nonfield">(.*?)</ul>'
        found = re.search(pattern, self.html, re.DOTALL)
        return " ".join(strip_tags(found.group(1)).split()) if found else ""

    @property
    def flash_messages(self):
        """Django messages on the page, as (level, text) pairs."""
        pattern = r'<li class="(success|error|warning|info)">(.*?)</li>'
        found = re.findall(pattern, self.html, re.DOTALL)
        return [(level, " ".join(strip_tags(html).split())) for level, html in found]

    def value_of(self, name):
        return re.search(rf'name="{name}" value="([^"]*)"', self.html).group(1)

    def boxes(self, name):
        return re.findall(rf'type="checkbox" name="{name}" value="([^"]+)"', self.html)


@pytest.fixture
def root(db):
    make = get_user_model().objects.create_superuser
    return AdminClient(make("root", password="a long enough one"))


@pytest.fixture
def staff(db):
    """Return a function that creates a staff user with the given permissions."""

    def make(*codenames, name="sam"):
        users = get_user_model().objects
        user = users.create_user(name, password="a long enough one", is_staff=True)
        for codename in codenames:
            permission = Permission.objects.get(
                codename=codename, content_type__app_label="clusters"
            )
            user.user_permissions.add(permission)
        return AdminClient(user)

    return make


@pytest.fixture
def hosts(db):
    Host.objects.all().delete()
    local = Host.objects.create(name="local", kind="process")
    engine = Host.objects.create(name="docker", kind="docker")
    facts = HostFacts(usable=True, versions=("3.7.4", "3.6.17"))
    for host in (local, engine):
        Observation.keep("usable", facts.as_json(), host=host)
    return local, engine


@pytest.fixture
def ask(hosts):
    """Return a function that requests a cluster; no worker runs the operation."""

    def create(name="a", host="local", **wanted):
        request = ClusterRequest(name=name, hosts=(host,), **wanted)
        return actions.create_cluster(COMMAND_ACTOR, request)

    return create


@pytest.fixture
def idle(ask):
    """Return a function that creates a cluster whose create operation has succeeded."""

    def create(name="a", **wanted):
        operation = ask(name, **wanted)
        end(operation)
        return Cluster.objects.get(name=name)

    return create


def end(operation, state="succeeded"):
    operation.state = state
    operation.save(update_fields=["state"])


def change_url(row):
    return reverse(f"admin:clusters_{row._meta.model_name}_change", args=[row.pk])


def delete_url(row):
    return reverse(f"admin:clusters_{row._meta.model_name}_delete", args=[row.pk])
