"""The host and release that verify an external cluster's snapshot."""

from dataclasses import replace

import pytest

from clusters.core.backups.verification_host import build_verification_spec
from clusters.core.errors import ConflictError
from clusters.core.observed import HostFacts
from clusters.core.request import HostCandidate
from clusters.core.spec import HostKind

pytestmark = pytest.mark.quick


def host(name, *versions, pullable=(), usable=True, **known):
    facts = HostFacts(usable=usable, versions=versions, pullable=pullable)
    return HostCandidate(name=name, kind=HostKind.PROCESS, facts=facts, **known)


HOSTS = (
    host("down", "3.4.45", usable=False),
    host("drained", "3.4.45", is_drained=True),
    host("local", "3.5.1", "3.5.36", pullable=("3.4.45", "3.6.17", "3.7.4")),
    host("a-remote", "3.5.36", "3.6.17", machine="10.0.0.1"),
)


@pytest.mark.parametrize(
    ("written", "chosen"),
    [
        ("3.3.25", ("local", "3.5.36")),
        ("3.5.21", ("local", "3.5.36")),
        ("3.6.4", ("a-remote", "3.6.17")),
        ("3.7.0", ("local", "3.7.4")),
    ],
)
def test_installed_release_on_the_own_machine_is_preferred(written, chosen):
    spec = build_verification_spec("prod", written, HOSTS)
    assert (*spec.hosts, spec.version) == chosen


def test_an_older_release_is_never_used():
    drained = [replace(host, is_drained=True) for host in HOSTS]
    with pytest.raises(ConflictError, match=r"etcd 3\.7 or newer") as refused:
        build_verification_spec("prod", "3.7.0", drained)
    assert "Add a host" in str(refused.value.advice)


def test_a_release_that_the_panel_does_not_know_needs_a_newer_panel():
    with pytest.raises(ConflictError, match=r"etcd 3\.8\.0, but this") as refused:
        build_verification_spec("prod", "3.8.0", HOSTS)
    assert str(refused.value.advice) == "Upgrade the panel."
