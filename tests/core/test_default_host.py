"""Which host a request gets that names none, and what is said when there is none."""

import pytest

from clusters.core.default_host import choose_default_host, with_default_host
from clusters.core.drafting import build_spec
from clusters.core.errors import SpecError
from tests.builders import offer, offers, processes, request, unusable

BARE = request(hosts=())


@pytest.mark.parametrize(
    ("there", "name"),
    [
        ([processes("a"), offer("b")], "b"),
        ([unusable("a"), processes("b")], "b"),
        ([offer("a", facts=None), processes("b")], "b"),
        ([offer("b"), offer("a")], "a"),
        ([offer("a", versions=(), pullable=("3.7.4",)), offer("b")], "b"),
        ([offer("a", versions=()), offer("b", versions=(), pullable=("3.7.4",))], "b"),
        ([unusable("a"), offer("b", facts=None)], ""),
        ([], ""),
    ],
)
def test_it_is_the_first_usable_one_and_containers_come_first(there, name):
    assert choose_default_host(there) == name


def test_a_definition_has_all_members_there():
    definition = build_spec(BARE, offers(processes("local"), offer("docker")))

    assert {member.host for member in definition.members} == {"docker"}


def test_a_host_that_was_named_stays():
    asked = request(hosts=("local",))

    assert with_default_host(asked, offers()) == asked


def test_without_a_usable_host_each_is_told_with_its_reason():
    there = offers(unusable("docker"), offer("far", facts=None))

    with pytest.raises(SpecError) as refused:
        build_spec(BARE, there)

    found = [(p.field, p.code, str(p.text)) for p in refused.value.problems]
    assert found[0] == (
        "hosts",
        "host_missing",
        "No host is usable, so none was chosen.",
    )
    assert {where for where, _, _ in found} == {"hosts"}
    said = " ".join(text for _, _, text in found)
    assert "No engine answers. Start Docker." in said
    assert "far has not been checked yet." in said


def test_without_any_host_it_says_how_to_get_one():
    with pytest.raises(SpecError) as refused:
        build_spec(BARE, {})

    assert refused.value.code == "host_missing"
    assert "Add one in the admin site." in str(refused.value)
