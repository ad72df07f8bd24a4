"""Old names of commands and flags keep working; help lists only the current ones."""

import pytest
from django.core.management import load_command_class

from clusters.core.old_names import OLD_COMMANDS, OLD_FLAGS
from clusters.models.roles import role_of
from etcdpanel import help_page
from etcdpanel.management_utility import PanelManagementUtility


def parser_of(name):
    return load_command_class("clusters", name).create_parser("etcdpanel", name)


@pytest.mark.parametrize(("old", "current"), OLD_COMMANDS.items())
def test_an_old_name_runs_the_current_command(old, current):
    commands = [load_command_class("clusters", name) for name in (old, current)]

    assert type(commands[0]) is type(commands[1])


def test_help_lists_only_current_names():
    utility = PanelManagementUtility(["etcdpanel"])
    for text in (
        help_page.render_help("etcdpanel", ["help", "all"]),
        utility.main_help_text(),
    ):
        assert "destination add" in text
        words = {
            line.split()[0] for line in text.replace("-", "_").splitlines() if line
        }
        assert words.isdisjoint({*OLD_COMMANDS, "add_destination"})
    assert "add_destination" in utility.main_help_text(commands_only=True).split()


@pytest.mark.parametrize(
    ("command", "template"),
    [("set_credentials", "shop {}"), ("create_discovery_token", "{} etcd.test")],
)
def test_an_old_flag_is_parsed_like_the_current_one_but_not_listed(command, template):
    ((old, current),) = OLD_FLAGS[command].items()
    parser = parser_of(command)

    parsed = [parser.parse_args(template.format(f).split()) for f in (old, current)]

    assert parsed[0] == parsed[1]
    assert current in parser.format_help()
    assert old not in parser.format_help()


@pytest.mark.parametrize(
    ("role", "stored"),
    [("viewer", "look"), ("operator", "change"), ("admin", "superuser")],
)
def test_set_role_takes_the_current_role_names(manage, django_user_model, role, stored):
    django_user_model.objects.create_user("ann")

    assert manage("set_role", "ann", role, "--json").json()["role"] == stored
    assert role_of(django_user_model.objects.get()) == stored
