"""The fake world: a fake Docker engine in its own process, controlled by tests.

`with World(socket) as world:` starts it, and `MemoryDriver(world.socket)` is its
client. It outlives every worker, logs calls and injects faults on request.
"""

import json
import socket
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from time import monotonic
from typing import Any, Self

ROOT = Path(__file__).resolve().parents[2]
START_SECONDS = 60
ANY = "*"


class World:
    """Handle that starts a fake engine and controls it."""

    def __init__(self, path: str | Path) -> None:
        self.socket = str(path)
        self._process: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Self:
        self._process = subprocess.Popen(
            [sys.executable, __file__, self.socket], cwd=ROOT, start_new_session=True
        )
        ends = monotonic() + START_SECONDS
        while not Path(self.socket).exists():
            if monotonic() > ends or self._process.poll() is not None:
                raise RuntimeError("the pretended world did not start")
            time.sleep(0.01)
        return self

    def __exit__(self, *_: object) -> None:
        assert self._process is not None
        self._process.kill()
        self._process.wait()

    def reset_world(self) -> None:
        """Reset all state for the next test."""
        self._send_control("reset_world")

    def keep(self, name: str) -> None:
        """Save the current state under a name."""
        self._send_control("keep", name)

    def put_back(self, name: str) -> None:
        """Restore a saved state, without any injected faults."""
        self._send_control("put_back", name)

    # Faults of driver calls. The target is the name of the affected object.

    def refuse(
        self, verb: str, target: str = ANY, code: str = "refused", *, times: int = 1
    ) -> None:
        """Reject the call before it takes effect."""
        self._send_control("add_fault", "refuse", verb, target, times, code)

    def drop_answer(self, verb: str, target: str = ANY, *, times: int = 1) -> None:
        """Execute the call but disconnect, so that the caller gets no response."""
        self._send_control("add_fault", "drop", verb, target, times, None)

    def hang(
        self, verb: str, seconds: float, target: str = ANY, *, times: int = 1
    ) -> None:
        """Delay the call; it takes effect even if the caller is gone by then."""
        self._send_control("add_fault", "hang", verb, target, times, seconds)

    def hanging(self) -> int:
        """Return the number of calls that are hanging."""
        return self._send_control("hanging")

    def let_go(self) -> None:
        """Release all hanging calls."""
        self._send_control("let_go")

    def heal(self) -> None:
        """Clear all remaining faults."""
        self._send_control("heal")

    def delay(self, seconds: float) -> None:
        """Delay every later call by this many seconds."""
        self._send_control("delay", seconds)

    def stop_engine(self) -> None:
        self._send_control("stop_engine")

    def start_engine(self) -> None:
        self._send_control("start_engine")

    # Members

    def crash(self, instance: str, exit_code: int = 137) -> None:
        """Kill the instance's etcd, which restarts if its restart policy says so."""
        self._send_control("crash", instance, exit_code)

    def die_on_start(
        self, instance: str, lines: list[str], *, exit_code: int = 1, times: int = 1
    ) -> None:
        """Make the instance's next starts exit immediately with these log lines."""
        self._send_control("die_on_start", instance, lines, exit_code, times)

    def freeze(self, instance: str) -> None:
        """Make the instance's etcd hang until it is restarted."""
        self._send_control("freeze", instance)

    def hold_joins(self, state: str) -> None:
        """Let new members report the JoinState of that name until they restart."""
        self._send_control("hold_joins", state)

    def damage(self, instance: str) -> None:
        """Damage the WAL in the instance's volume, which fails every later start."""
        self._send_control("damage", instance)

    def restore_by_hand(self, instance: str) -> None:
        """Replace a member's data with that of a new cluster of one member."""
        self._send_control("restore_by_hand", instance)

    def force_new_cluster(self, instance: str) -> None:
        """Make the member a cluster of its own, with the data that it has."""
        self._send_control("force_new_cluster", instance)

    def wipe(self, volume: str) -> None:
        """Delete a volume's data but keep the volume."""
        self._send_control("wipe", volume)

    def form_after(self, seconds: float) -> None:
        """Delay cluster formation by this long after a quorum has started."""
        self._send_control("form_after", seconds)

    def fill(self, instance: str, size: int) -> None:
        """Make the database file `size` bytes larger than the space in use."""
        self._send_control("fill", instance, size)

    def differ(self, instance: str, hash_kv: int = 7) -> None:
        """Make a member's data silently diverge from the others'."""
        self._send_control("differ", instance, hash_kv)

    def set_users(self, instance: str, users: dict[str, str]) -> None:
        """Set passwords by user. Any user enables authentication on the cluster."""
        self._send_control("set_users", instance, users)

    def raise_alarm(self, instance: str, member_id: int) -> None:
        """Raise an alarm for a member; it persists even after the member is removed."""
        self._send_control("raise_alarm", instance, member_id)

    def write(self, endpoint: str) -> int:
        """Write to a member and return the new revision."""
        return self._send_control("write", endpoint)

    # Discovery and DNS

    def stop_registry(self) -> None:
        """Make the discovery store unreachable: members wait and queries fail."""
        self._send_control("stop_registry")

    def start_registry(self) -> None:
        self._send_control("start_registry")

    def hold_registration(self, instance: str) -> None:
        """Block a member from registering; it keeps running and waiting."""
        self._send_control("hold_registration", instance)

    def let_register(self, instance: str) -> None:
        self._send_control("let_register", instance)

    def register(
        self, path: str, size: str | None = None, names: Sequence[str] = ()
    ) -> None:
        """Set a token's size and register members, as an external client would."""
        self._send_control("register", path, size, list(names))

    def serve_zone(self, server: str, lines: Sequence[str]) -> None:
        """Make an external name server at this address serve these zone lines."""
        self._send_control("serve_zone", server, list(lines))

    # Images

    def forget_image(self, reference: str) -> None:
        self._send_control("forget_image", reference)

    def keep_image(self, reference: str) -> None:
        self._send_control("keep_image", reference)

    def offer_image(
        self,
        reference: str,
        *,
        layers: int = 3,
        seconds: float = 0.0,
        stall: bool = False,
        code: str = "",
    ) -> None:
        """Make an image pullable: in layers over time, stalling halfway, or failing."""
        self._send_control("offer_image", reference, layers, seconds, stall, code)

    # Foreign objects and host state

    def add_network(
        self, name: str, labels: dict[str, str] | None = None, subnet: str = ""
    ) -> None:
        self._send_control("add_network", name, labels or {}, subnet)

    def add_volume(self, name: str, labels: dict[str, str] | None = None) -> None:
        self._send_control("add_volume", name, labels or {})

    def add_instance(
        self,
        name: str,
        network: str = "",
        labels: dict[str, str] | None = None,
        volume: str = "",
    ) -> None:
        self._send_control("add_instance", name, network, labels or {}, volume)

    def remove(self, name: str) -> None:
        """Remove an instance, volume or network behind the panel's back."""
        self._send_control("remove", name)

    def take_alias(self, network: str, alias: str, owner: str) -> None:
        self._send_control("take_alias", network, alias, owner)

    def take_port(self, port: int, owner: str = "nginx (pid 4711)") -> None:
        self._send_control("take_port", port, owner)

    def block_path(self, source: str, target: str, blockage: str = "timeout") -> None:
        """Block ADDRESS or ADDRESS:PORT for probes of a host's socket, or "panel"."""
        self._send_control("block_path", source, target, blockage)

    def change_address(self, old: str, new: str) -> None:
        """Renumber a machine: nothing can bind or be reached at `old` any more."""
        self._send_control("change_address", old, new)

    def power_off(self, address: str) -> None:
        """Stop and hide the members that advertise this address."""
        self._send_control("power_off", address)

    def power_on(self, address: str) -> None:
        """Bring those members back; only the ones with a restart policy start."""
        self._send_control("power_on", address)

    def probes(self) -> list[list[int]]:
        """Return the ports of each open path probe."""
        return self._send_control("probes")

    def free_disk(self, size: int) -> None:
        self._send_control("free_disk", size)

    def set_clock(self, ahead: float) -> None:
        """Set how many seconds the engine's clock is ahead."""
        self._send_control("set_clock", ahead)

    def put_panel_inside(self) -> None:
        """Run the panel in a new container on this engine from now on."""
        self._send_control("put_panel_inside")

    # Call log and state

    def calls(self) -> list[dict[str, Any]]:
        """Return all mutating calls in order, with method, target, caller and
        outcome.
        """
        return self._send_control("calls")

    def counts(self) -> Counter[tuple[str, str]]:
        """Count the successful calls by method and target."""
        done = [call for call in self.calls() if call["outcome"] == "done"]
        return Counter((call["verb"], call["target"]) for call in done)

    def files(self, name: str) -> dict[str, bytes]:
        """Return the files that were put into an instance."""
        files = self._send_control("files", name)
        return {file: content.encode("latin-1") for file, content in files.items()}

    def things(self) -> dict[str, list[str]]:
        """Return the names of all instances, volumes and networks."""
        return self._send_control("things")

    def labels(self) -> dict[str, dict[str, dict[str, str]]]:
        """Return all labels by object kind and name, even while the engine is
        stopped.
        """
        return self._send_control("labels")

    def _send_control(self, verb: str, *args: Any) -> Any:
        with socket.socket(socket.AF_UNIX) as conn:
            conn.connect(self.socket)
            command = {"verb": verb, "args": args, "control": True}
            conn.sendall(json.dumps(command).encode() + b"\n")
            with conn.makefile() as answers:
                answer = json.loads(answers.readline())
        if "no" in answer:
            raise AssertionError(f"{verb}: {answer['no']}")
        return answer["ok"]


if __name__ == "__main__":
    sys.path.insert(0, str(ROOT))
    from tests.drivers.fake.server import serve

    serve(Path(sys.argv[1]))
