"""Call dispatcher of the fake engine: fault injection and the call log."""

import threading
import time
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from clusters.core.names import LABEL
from tests.drivers.fake.engine import Engine
from tests.drivers.fake.objects import FakeEngineError

READ_ONLY_CALLS = frozenset(
    {
        "facts",
        "find_image",
        "find_network",
        "find_volume",
        "find_instance",
        "find_all",
        "holds_data",
        "read_file",
        "instance_config",
        "find_volumes",
        "find_volume_users",
        "find_attached",
        "find_networks",
        "names_on_network",
        "busy_ports",
        "is_inside",
        "joined_networks",
        "log_tail",
        "endpoint",
        "probe",
        "probe_proxy",
        "peer_answers",
        "join_state",
        "served_certificate",
        "member_list",
        "member_alarms",
        "member_test_write",
        "member_releases",
        "member_hash",
        "member_keys",
        "try_snapshot",
        "rescue",
        "wal_position",
        "summarize_log",
        "subnets",
        "network_subnet",
        "address_of",
        "published_udp",
        "registry_probe",
        "registry_look",
        "dns_look",
        "open_probe",
        "dial",
        "close_probe",
    }
)
PULL_STEPS = 10
STALL_SECONDS = 600.0


class LostResponseError(Exception):
    """The call was executed, but its response is dropped."""


@dataclass
class Fault:
    kind: str
    verb: str
    target: str
    times: int
    value: Any

    def fits(self, kind: str, verb: str, target: str) -> bool:
        return (
            self.times > 0
            and self.kind == kind
            and self.verb == verb
            and self.target in {"*", target}
        )


@dataclass
class PullBehavior:
    """Simulated course of one image pull."""

    layers: int = 3
    seconds: float = 0.0
    stall: bool = False
    code: str = ""


class Dispatcher:
    """State of one fake world. All engine access holds the lock."""

    def __init__(self) -> None:
        self.engine = Engine()
        self.lock = threading.Lock()
        self.faults: list[Fault] = []
        self.faults_lock = threading.Lock()
        self.hanging: set[threading.Event] = set()
        self.log: list[dict[str, Any]] = []
        self.offers: dict[str, PullBehavior] = {}
        self.seconds = 0.0
        self.stopped = False

    @staticmethod
    def wait(seconds: float) -> None:
        if seconds > 0:
            time.sleep(seconds)

    # Driver calls

    def ask(self, verb: str, args: list[Any]) -> Any:
        """Execute a call, applying any fault injected for it or its response."""
        with self.lock:
            target = self._target(verb, args)
        self.wait(self.seconds)
        if hang := self._fault("hang", verb, target):
            self._hang(hang.value)
        call = {"verb": verb, "target": target, **_caller(args)}
        with self.lock:
            try:
                answer = self._do(verb, target, args)
            except FakeEngineError as error:
                self._note(call, error.code)
                raise
            self._note(call, "done")
        if self._fault("drop", verb, target):
            raise LostResponseError
        return answer

    def _hang(self, seconds: float) -> None:
        """Block for the given time or until a test calls `let_go`."""
        call = threading.Event()
        self.hanging.add(call)
        call.wait(seconds)
        self.hanging.discard(call)

    def _do(self, verb: str, target: str, args: list[Any]) -> Any:
        if self.stopped and not verb.startswith(("registry_", "dns_")):
            raise FakeEngineError("engine_unreachable", "connection refused")
        self.engine.run_discovery()
        if refusal := self._fault("refuse", verb, target):
            raise FakeEngineError(
                refusal.value, f"{verb} of {target} is refused on demand"
            )
        return getattr(self.engine, verb)(*args)

    def pull(self, reference: str) -> Iterator[dict[str, Any]]:
        """Yield the progress of a pull, and add the image after the last layer."""
        self.ask("pull_image", [reference])
        behavior = self.offers.get(reference)
        if behavior is None or behavior.code:
            code = behavior.code if behavior else "image_not_found"
            raise FakeEngineError(code, f"pull of {reference} is refused")
        for step in range(1, PULL_STEPS + 1):
            if behavior.stall and step > PULL_STEPS // 2:
                self.wait(STALL_SECONDS)
            self.wait(behavior.seconds / PULL_STEPS)
            if self.stopped:
                raise FakeEngineError("engine_unreachable", "connection reset")
            yield {
                "current": step * 1000,
                "total": PULL_STEPS * 1000,
                "layers_done": behavior.layers * step // PULL_STEPS,
                "layers": behavior.layers,
                "status": f"Pulling from {reference}",
            }
        with self.lock:
            self.engine.images[reference] = ""

    def _note(self, call: dict[str, Any], outcome: str) -> None:
        if call["verb"] not in READ_ONLY_CALLS:
            self.log.append(call | {"outcome": outcome})

    def _fault(self, kind: str, verb: str, target: str) -> Fault | None:
        with self.faults_lock:
            found = (f for f in self.faults if f.fits(kind, verb, target))
            fault = next(found, None)
            if fault is not None:
                fault.times -= 1
            return fault

    def _target(self, verb: str, args: list[Any]) -> str:
        if not args:
            return ""
        if verb in {"create_instance", "create_service"}:
            return args[0]["name"]
        named = str(args[0])
        if verb in {"member_remove", "member_promote", "member_update", "move_leader"}:
            return self._peer_url(args[0])
        if verb == "remove_network":
            found = [n for n in self.engine.networks.values() if n.id == named]
            return found[0].name if found else named
        instance = self.engine.by_id(named)
        return instance.name if instance else named

    def _peer_url(self, identity: int) -> str:
        """Return a member's peer URL, which unlike its ID is stable across runs."""
        for volume in self.engine.volumes.values():
            for name, known in volume.data.ids.items() if volume.data else ():
                if known == identity:
                    return volume.data.initial[name][0]
        return str(identity)


def _caller(args: list[Any]) -> dict[str, str]:
    """Return the caller's operation and fence from the labels in the arguments."""
    holders = [arg.get("labels", arg) for arg in args if isinstance(arg, dict)]
    labels = holders[0] if holders else {}
    return {key: labels.get(f"{LABEL}.{key}", "") for key in ("operation", "fence")}
