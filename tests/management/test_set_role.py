"""`manage.py set_role`: changing a user's role."""

import pytest
from django.contrib.auth.models import User

from clusters.models.roles import role_of


@pytest.fixture(autouse=True)
def _users(db):
    User.objects.create_user("ann")
    User.objects.create_superuser("root", password="a long enough one")


@pytest.mark.parametrize("role", ["look", "change", "superuser"])
def test_a_user_gets_the_role(manage, role):
    done = manage("set_role", "ann", role)
    assert (done.code, done.out) == (0, f"ann: {role}\n")
    assert role_of(User.objects.get(username="ann")) == role


def test_json_output(manage):
    answer = manage("set_role", "ann", "look", "--json").json()
    assert answer == {"user": "ann", "role": "look"}


def test_unknown_user_is_bad_input(manage):
    done = manage("set_role", "eve", "look")
    assert (done.code, done.out) == (2, "")
    assert "There is no user named eve." in done.err


def test_last_superuser_cannot_be_demoted(manage):
    done = manage("set_role", "root", "look")
    assert done.code == 3
    assert "root is the last admin who can log in." in done.err
    assert User.objects.get(username="root").is_superuser


def test_unknown_role_lists_only_the_current_names(manage):
    done = manage("set_role", "ann", "boss")
    assert done.code == 2
    assert done.err == "role: Choose one of: viewer, operator, admin.\n"
