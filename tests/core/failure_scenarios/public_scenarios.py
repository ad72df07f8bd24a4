"""Failure scenarios for public discovery, using discovery.etcd.io's server."""

from types import SimpleNamespace

from tests.core.failure_scenarios.registry import UP_TO_3_6, scene
from tests.core.failure_scenarios.v2_scenarios import READY, WAITS
from tests.discovery_services.public_service import public_service

UNKNOWN_TOKEN = "0123456789abcdef0123456789abcdef"


def service(bench, stores):
    behind = SimpleNamespace(url=stores.v2.endpoint)
    return bench.stack.enter_context(public_service(behind))


@scene("discovery_token_unknown", UP_TO_3_6)
def public_token_is_gone(bench, stores):
    url = f"{service(bench, stores).url}/{UNKNOWN_TOKEN}"
    return bench.etcd(discovery=url).ends().captured_log()


@scene("discovery_full", UP_TO_3_6)
def public_token_is_full(bench, stores):
    url = service(bench, stores).new(1)
    bench.etcd("a", discovery=url).wait_for_log(READY)
    return (
        bench.etcd("b", discovery=url, discovery_fallback="exit").ends().captured_log()
    )


@scene("discovery_duplicate_name", UP_TO_3_6)
def public_duplicate_name(bench, stores):
    url = service(bench, stores).new(2)
    bench.etcd(discovery=url)
    return bench.etcd(discovery=url).ends().captured_log()


@scene("discovery_duplicate_id", UP_TO_3_6)
def public_killed_while_it_waited_and_started_again(bench, stores):
    flags = bench.member(discovery=service(bench, stores).new(2))
    bench.start(flags).wait_for_log(WAITS).kill()
    return bench.start(flags).ends().captured_log()


@scene("discovery_size_invalid", UP_TO_3_6)
def public_size_is_zero(bench, stores):
    url = service(bench, stores).new(0)
    return bench.etcd(discovery=url).ends().captured_log()


@scene("flag_unknown", ("3.7",))
def public_discovery_unsupported(bench, stores):
    url = service(bench, stores).new(1)
    return bench.etcd(discovery=url).ends().captured_log("--discovery")
