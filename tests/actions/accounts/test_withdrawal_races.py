"""A token that is made during a withdrawal is either refused, or ends with it."""

import pytest
from django.contrib.auth.models import User

from clusters import actions
from clusters.actions.accounts.named_users import UserChange, update_user
from clusters.core.errors import PanelError
from clusters.models import ApiToken
from clusters.models.operation import Via
from tests.support.accounts.credentials import key_of, row_of
from tests.support.builders import make_actor
from tests.support.environment.racing import run_concurrently

pytestmark = pytest.mark.django_db(transaction=True)


def revoke(token):
    actions.revoke_api_token(make_actor(), key_of(token))


def disable(_token):
    update_user(make_actor(), "eve", UserChange(is_active=False))


@pytest.mark.parametrize("withdraw", [revoke, disable])
def test_no_descendant_escapes(withdraw):
    User.objects.create_superuser("root", password="a long enough one")
    eve = User.objects.create_superuser("eve")
    owners = [User.objects.create_user(name).username for name in "abc"]
    token = actions.create_token("eve", "leaked")
    actor = actions.Actor(user=eve, via=Via.REST, token=row_of(token))

    def act(number):
        if number == len(owners):
            return withdraw(token)
        for _ in range(20):
            actions.new_api_token(actor, "copy", username=owners[number])
        return None

    *makers, withdrawal = run_concurrently(len(owners) + 1, act)

    assert withdrawal is None
    assert all(each is None or isinstance(each, PanelError) for each in makers)
    assert not ApiToken.objects.exists()
