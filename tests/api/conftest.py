"""API fixtures: a user with a token, a usable host and clusters on it."""

import json
from functools import partial
from http import HTTPStatus

import pytest
from django.contrib.auth import get_user_model
from django.core.cache import cache
from django.test import Client

from clusters import actions
from clusters.core.observed import HostFacts
from clusters.core.request import ClusterRequest
from clusters.models import Host, Observation
from clusters.models.operation import Via
from tests.api.operation_log import OperationLog

PASSWORD = "a long enough one"


@pytest.fixture(autouse=True)
def _reset_throttles():
    cache.clear()


@pytest.fixture
def user(db):
    return get_user_model().objects.create_user("ann", password=PASSWORD)


@pytest.fixture
def token(user):
    return actions.create_token("ann", "test")


class ApiClient:
    """JSON client for the REST API that authenticates with a bearer token."""

    def __init__(self, token):
        self.client = Client(headers={"Authorization": f"Bearer {token}"})

    def get(self, path, **headers):
        return self.client.get(f"/api/v1{path}", headers=_dashed(headers))

    def send(self, method, path, body=None, **headers):
        return self.client.generic(
            method,
            f"/api/v1{path}",
            data=body if isinstance(body, str | bytes) else _json(body),
            content_type="application/json",
            headers=_dashed(headers),
        )

    def post(self, path, body=None, **headers):
        return self.send("POST", path, body, **headers)

    def found(self, path):
        response = self.get(path)
        assert response.status_code == HTTPStatus.OK, response.content
        return response.json()


def _dashed(headers):
    return {name.replace("_", "-"): value for name, value in headers.items()}


def _json(body):
    return "" if body is None else json.dumps(body)


@pytest.fixture
def api(token):
    return ApiClient(token)


@pytest.fixture
def host(db):
    return usable_host("local")


def usable_host(name, **facts):
    host = Host.objects.create(name=name, kind="process")
    observed = HostFacts(usable=True, versions=("3.5.36", "3.6.17"), **facts)
    Observation.keep("usable", observed.as_json(), host=host)
    return host


def request_cluster(user, name="a", **wanted):
    request = ClusterRequest(name=name, hosts=("local",), **wanted)
    actor = actions.Actor(user=user, via=Via.REST)
    return OperationLog(actions.create_cluster(actor, request))


@pytest.fixture
def create(host, user):
    """Return a function that requests a cluster; no worker runs the operation."""
    return partial(request_cluster, user)
