"""Where members go whose hosts are away, and what stands against it."""

from dataclasses import replace

import pytest

from clusters.core.relocating import Relocation, relocate_members
from clusters.core.relocation_rules import relocation_problems
from clusters.core.spec import BootstrapMode, Role
from tests import builders

OFFERS = {name: builders.offer(name) for name in ("one", "two", "three", "four")}


def asked(*away, hosts=(), spec=None, **given):
    """A cluster on the hosts one, two and three, with a network that spans them."""
    there = [OFFERS[name] for name in ("one", "two", "three")]
    spec = spec or builders.spec(*there, network="overlay")
    offers = {
        name: builders.unusable(name) if name in away else offer
        for name, offer in OFFERS.items()
    }
    return Relocation(
        **{
            "spec": spec,
            "unreachable": away,
            "candidates": offers,
            "hosts": hosts,
            **given,
        }
    )


def places(question):
    return [member.host for member in relocate_members(question).members]


def codes(question):
    return [problem.code for problem in relocation_problems(question)]


def test_members_spread_over_the_hosts_that_are_known_to_do():
    both = asked("two", "three", connected=("four", "two"))
    assert places(both) == ["one", "four", "four"]
    assert places(asked("two", "three")) == ["one", "one", "one"]
    assert places(asked("two", "three", hosts=("four",))) == ["one", "four", "four"]


def test_ports_stay_unless_somebody_has_them():
    question = asked("three", hosts=("four",))
    before = question.spec.member("etcd3")
    assert relocate_members(question).member("etcd3").client_port == before.client_port
    leased = {before.client_port: "b"}
    taken = builders.offer("four", leased=leased)
    question = replace(question, candidates={**question.candidates, "four": taken})
    after = relocate_members(question).member("etcd3")
    assert after.client_port != before.client_port
    assert after.client_port not in leased


def test_members_on_a_bridge_go_together():
    alone = builders.spec(OFFERS["one"])
    assert places(asked("one", spec=alone)) == ["four"] * 3
    assert places(asked("one", spec=alone, hosts=("two",))) == ["two"] * 3
    several = asked("one", spec=alone, hosts=("two", "three"))
    assert codes(several) == ["network_missing"]


def test_members_are_published_on_the_machine_where_they_are():
    alone = builders.spec(OFFERS["one"])
    far = {"two": "10.0.0.2"}
    question = asked("one", spec=alone, hosts=("two",), machines=far)
    assert relocate_members(question).bind_address == "10.0.0.2"
    assert codes(question) == ["published_beyond_loopback"]
    before = replace(alone, bind_address="10.0.0.1")
    known = far | {"one": "10.0.0.1"}
    question = asked("one", spec=before, hosts=("two",), machines=known)
    assert relocate_members(question).bind_address == "10.0.0.2"
    assert codes(question) == []
    back = asked("one", spec=before, hosts=("three",), machines=known)
    assert relocate_members(back).bind_address == "127.0.0.1"
    named = asked("one", spec=alone, hosts=("two",), machines={"two": "db2"})
    assert codes(named) == ["address_unknown"]


def test_several_machines_have_no_address_in_common():
    far = {"four": "10.0.0.4"}
    question = asked("three", hosts=("four",), machines=far)
    assert codes(question) == ["several_machines"]


@pytest.mark.parametrize(
    ("change", "code"),
    [
        ({"serves": "v2"}, "store_host_away"),
        ({"bootstrap": BootstrapMode.DNS_SRV}, "places_in_dns"),
    ],
)
def test_what_is_known_by_its_place_cannot_move(change, code):
    question = asked("two")
    spec = replace(question.spec, **change)
    assert codes(replace(question, spec=spec)) == [code]


def test_a_proxy_cannot_move():
    question = asked("two")
    proxy = replace(question.spec.member("etcd2"), name="etcd4", role=Role.PROXY)
    spec = replace(question.spec, members=(*question.spec.members, proxy))
    assert codes(replace(question, spec=spec)) == ["proxy_away"]


def test_without_any_host_that_is_known_to_do_a_person_must_name_one():
    question = asked("one", "two", "three")
    (problem,) = relocation_problems(question)
    assert problem.code == "host_missing"
    assert "no other known host has the network overlay" in str(problem.text)
    assert codes(asked("one", "two", "three", hosts=("four",))) == []
