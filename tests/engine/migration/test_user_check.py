"""When the database of a source without AuthStatus is not downloaded."""

from unittest.mock import Mock

import pytest

from clusters.core.errors import BackendError
from clusters.core.text import quote
from clusters.engine.migration.comparison import has_later_auth_revision
from clusters.etcd.compat import etcdrpc


def build_session(users=(), roles=()):
    def call(_service, method, *_):
        if method == "AuthStatus":
            raise BackendError(quote("unknown method"), code="refused")
        return {
            "UserList": etcdrpc.AuthUserListResponse(users=users),
            "RoleList": etcdrpc.AuthRoleListResponse(roles=roles),
            "Status": etcdrpc.StatusResponse(dbSize=2**62),
        }[method]

    return Mock(call=call, save_database=Mock(side_effect=AssertionError("downloaded")))


def test_a_source_that_never_had_users_is_not_downloaded(tmp_path):
    assert not has_later_auth_revision(build_session(), 1, tmp_path, bool)


@pytest.mark.parametrize(
    ("revision", "lists"), [(1, {"users": ["a"]}), (1, {"roles": ["a"]}), (5, {})]
)
def test_a_download_that_does_not_fit_is_not_begun(tmp_path, revision, lists):
    with pytest.raises(BackendError) as raised:
        has_later_auth_revision(build_session(**lists), revision, tmp_path, bool)
    assert raised.value.code == "disk_full"
