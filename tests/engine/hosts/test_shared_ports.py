"""One client port and one peer port for members that each have their own machine."""

import pytest

from clusters.core.errors import SpecError
from clusters.core.plan.migration import with_cut_over
from clusters.core.provisioning.placement import new_client_port_problems
from clusters.models import Cluster
from clusters.queries.hosts.candidates import host_candidates
from tests.engine.machines import add_machines, create_on_machines


@pytest.fixture
def machines(world, transactional_db):
    return add_machines(world)


def test_one_port_applies_to_all_machines(machines, finish):
    ports = {"client_ports": (2379,), "peer_ports": (2380,)}
    assert finish(create_on_machines("a", machines, **ports)).state == "succeeded"
    spec = Cluster.objects.get().to_spec()
    assert [(m.client_port, m.peer_port) for m in spec.members] == [(2379, 2380)] * 3

    assert not list(new_client_port_problems(spec, [2479], host_candidates()))
    moved = with_cut_over(spec, {"client_ports": [2479]})
    assert [member.client_port for member in moved.members] == [2479] * 3


@pytest.mark.parametrize(
    ("used", "ports", "codes"),
    [
        (2, {"client_ports": (2379,)}, ["ports_count"]),
        (3, {"client_ports": (2379, 2479)}, ["ports_count"]),
        (3, {"client_ports": (40000,)}, ["port_out_of_range"]),
        (3, {"client_ports": (2379,), "peer_ports": (2379,)}, ["port_twice"]),
    ],
)
def test_a_port_that_cannot_be_shared_is_refused_once(machines, used, ports, codes):
    with pytest.raises(SpecError) as refused:
        create_on_machines("a", machines[:used], **ports)
    assert [problem.code for problem in refused.value.problems] == codes


def test_the_port_must_be_free_on_every_machine(machines):
    create_on_machines("b", machines[2:], size=1, client_ports=(2379,))
    with pytest.raises(SpecError, match="already uses port 2379 on m3"):
        create_on_machines("a", machines, client_ports=(2379,))
