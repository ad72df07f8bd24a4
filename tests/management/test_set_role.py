"""`manage.py set_role`: what a user may do, from the shell."""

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


def test_for_programs_it_is_json(manage):
    answer = manage("set_role", "ann", "look", "--json").json()
    assert answer == {"user": "ann", "role": "look"}


def test_who_is_not_there_is_told(manage):
    done = manage("set_role", "eve", "look")
    assert (done.code, done.out) == (2, "")
    assert "There is no user named eve." in done.err


def test_the_last_superuser_stays_one(manage):
    done = manage("set_role", "root", "look")
    assert done.code == 3
    assert "root is the last admin who can log in." in done.err
    assert User.objects.get(username="root").is_superuser
