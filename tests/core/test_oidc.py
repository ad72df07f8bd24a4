"""Reading claims, and which provider URLs are acceptable. Nothing here connects."""

import pytest

from clusters.core.oidc import is_secure_url, read_identity

pytestmark = pytest.mark.quick


@pytest.mark.parametrize(
    ("claims", "claim", "groups"),
    [
        ({"groups": ["a", "b"]}, "groups", {"a", "b"}),
        ({"groups": "a,b"}, "groups", {"a,b"}),
        ({"groups": ["a", 1, ["b"], None]}, "groups", {"a"}),
        ({"groups": {"a": True}}, "groups", set()),
        ({}, "groups", set()),
        ({"realm_access": {"roles": ["a"]}}, "realm_access.roles", {"a"}),
        ({"realm_access": "a"}, "realm_access.roles", set()),
        ({"https://example.org/groups": ["a"]}, "https://example.org/groups", {"a"}),
    ],
)
def test_groups_are_the_strings_of_the_claim(claims, claim, groups):
    assert read_identity({"sub": "1", **claims}, claim).groups == groups


@pytest.mark.parametrize(
    ("claims", "name"),
    [
        ({"preferred_username": "bo", "email": "b@example.org"}, "bo"),
        ({"preferred_username": "", "email": "b@example.org"}, "b@example.org"),
        ({"preferred_username": 7}, "idp_1"),
        ({"preferred_username": "os:<b>\n"}, "os__b__"),
        ({"preferred_username": "\uff41dmin"}, "admin"),
        ({"preferred_username": "x" * 500}, "x" * 130),
    ],
)
def test_the_proposed_name_is_a_valid_user_name(claims, name):
    assert read_identity({"sub": "idp|1", **claims}, "groups").name == name


@pytest.mark.parametrize(
    ("url", "is_secure"),
    [
        ("https://id.example.org/realms/main", True),
        ("http://127.0.0.1:8080", True),
        ("http://localhost/", True),
        ("http://[::1]:1/", True),
        ("http://id.example.org", False),
        ("http://127.0.0.1@id.example.org", False),
        ("http://127.0.0.1.example.org", False),
        ("javascript:alert(1)", False),
        ("https://", False),
        ("http://[", False),
    ],
)
def test_a_provider_url_needs_tls_except_on_loopback(url, is_secure):
    assert is_secure_url(url) == is_secure
