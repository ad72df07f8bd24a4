"""Test controls of the fake engine; the client is `World` in world.py."""

import secrets
from typing import Any

from clusters.core.etcd.ids import as_hex, member_id
from tests.drivers.fake.dispatcher import Dispatcher, Fault, PullBehavior
from tests.drivers.fake.objects import Instance, Volume


class Control:
    """Commands that inject faults, crashes and foreign objects and read the log."""

    def __init__(self, dispatcher: Dispatcher) -> None:
        self.pretence = dispatcher
        self.engine = dispatcher.engine

    def add_fault(
        self, kind: str, verb: str, target: str, times: int, value: Any
    ) -> None:
        with self.pretence.faults_lock:
            self.pretence.faults.append(Fault(kind, verb, target, times, value))

    def heal(self) -> None:
        with self.pretence.faults_lock:
            self.pretence.faults.clear()

    def hanging(self) -> int:
        return len(self.pretence.hanging)

    def let_go(self) -> None:
        for call in tuple(self.pretence.hanging):
            call.set()

    def delay(self, seconds: float) -> None:
        self.pretence.seconds = seconds

    def stop_engine(self) -> None:
        self.pretence.stopped = True

    def start_engine(self) -> None:
        self.pretence.stopped = False

    def crash(self, name: str, exit_code: int) -> None:
        with self.pretence.lock:
            instance = self.engine.instances[name]
            instance.state, instance.exit_code = "exited", exit_code
            if instance.restart_policy != "no":
                instance.restarts += 1
                self.engine.run(instance)

    def die_on_start(
        self, name: str, lines: list[str], exit_code: int, times: int
    ) -> None:
        death = {"lines": lines, "exit_code": exit_code, "times": times}
        self.engine.deaths[name] = death

    def freeze(self, name: str) -> None:
        self.engine.instances[name].is_frozen = True

    def hold_joins(self, state: str) -> None:
        """Let new members report the JoinState of that name until they restart."""
        self.engine.join_state_at_first = state

    def damage(self, name: str) -> None:
        self.engine.volumes[self.engine.instances[name].volume].is_damaged = True

    def force_new_cluster(self, name: str) -> None:
        """Make the member a cluster of its own. Unlike in etcd, the others run on."""
        data = self.engine.volumes[self.engine.instances[name].volume].data
        others = set(data.ids.values()) - {data.member_id}
        data.forced_out = tuple((one, data.revision + 1) for one in others)
        data.initial = {data.name: data.initial[data.name]}
        data.ids = {data.name: data.member_id}

    def restore_by_hand(self, name: str) -> None:
        """Make the member a cluster of its own with another ID, as etcdutl does."""
        self.force_new_cluster(name)
        data = self.engine.volumes[self.engine.instances[name].volume].data
        data.cluster_id, data.forced_out = data.cluster_id ^ 1, ()

    def wipe(self, volume: str) -> None:
        with self.pretence.lock:
            self.engine.volumes[volume].data = None

    def fill(self, name: str, size: int) -> None:
        with self.pretence.lock:
            volume = self.engine.instances[name].volume
            self.engine.volumes[volume].data.db_size = size

    def differ(self, name: str, hash_kv: int) -> None:
        with self.pretence.lock:
            volume = self.engine.instances[name].volume
            self.engine.volumes[volume].data.other_hash = hash_kv

    def set_users(self, name: str, users: dict[str, str]) -> None:
        with self.pretence.lock:
            data = self.engine.volumes[self.engine.instances[name].volume].data
            for volume in self.engine.volumes.values():
                if volume.data and volume.data.cluster_id == data.cluster_id:
                    volume.data.users = users

    def raise_alarm(self, name: str, member_id: int) -> None:
        with self.pretence.lock:
            data = self.engine.volumes[self.engine.instances[name].volume].data
            data.alarmed.append(member_id)

    def form_after(self, seconds: float) -> None:
        self.engine.form_seconds = seconds

    def write(self, endpoint: str) -> int:
        with self.pretence.lock:
            return self.engine.write(endpoint)

    def forget_image(self, reference: str) -> None:
        with self.pretence.lock:
            self.engine.images.pop(reference, None)

    def keep_image(self, reference: str) -> None:
        with self.pretence.lock:
            self.engine.images[reference] = ""

    def offer_image(self, reference: str, *how: Any) -> None:
        self.pretence.offers[reference] = PullBehavior(*how)

    def add_network(self, name: str, labels: dict[str, str], subnet: str = "") -> None:
        with self.pretence.lock:
            self.engine.create_network(name, labels, subnet)

    def add_volume(self, name: str, labels: dict[str, str]) -> None:
        with self.pretence.lock:
            self.engine.volumes[name] = Volume(name, labels)

    def add_instance(
        self, name: str, network: str, labels: dict[str, str], volume: str = ""
    ) -> None:
        foreign = Instance(
            id=secrets.token_hex(32),
            name=name,
            member="",
            labels=labels,
            network=network,
            volume=volume,
            state="running",
        )
        with self.pretence.lock:
            self.engine.instances[name] = foreign

    def remove(self, name: str) -> None:
        with self.pretence.lock:
            for things in (
                self.engine.instances,
                self.engine.volumes,
                self.engine.networks,
            ):
                things.pop(name, None)

    def take_alias(self, network: str, alias: str, owner: str) -> None:
        self.engine.networks[network].foreign_aliases[alias] = owner

    def take_port(self, port: int, owner: str) -> None:
        self.engine.ports[port] = owner

    def block_path(self, source: str, target: str, blockage: str) -> None:
        self.engine.paths.blocked[source, target] = blockage

    def change_address(self, old: str, new: str) -> None:
        with self.pretence.lock:
            self.engine.paths.unassigned.add(old)
            self.engine.paths.unassigned.discard(new)

    def power_off(self, address: str) -> None:
        with self.pretence.lock:
            self.engine.power_off(address)

    def power_on(self, address: str) -> None:
        with self.pretence.lock:
            self.engine.power_on(address)

    def probes(self) -> list[list[int]]:
        return sorted(self.engine.paths.probes.values())

    def free_disk(self, size: int) -> None:
        self.engine.disk_free = size

    def set_clock(self, ahead: float) -> None:
        self.engine.clock_ahead = ahead

    def stop_registry(self) -> None:
        self.engine.registry.stopped = True

    def start_registry(self) -> None:
        self.engine.registry.stopped = False

    def hold_registration(self, name: str) -> None:
        self.engine.registry.held.add(name)

    def let_register(self, name: str) -> None:
        self.engine.registry.held.discard(name)

    def register(self, path: str, size: str | None, names: list[str]) -> None:
        with self.pretence.lock:
            if size is not None:
                self.engine.registry.write_size(path, size)
            token = self.engine.registry.token(path)
            for name in names:
                url = f"http://{name}:2380"
                unknown_id = as_hex(member_id([url], path))
                token.registered[unknown_id] = (name, [url])

    def serve_zone(self, server: str, lines: list[str]) -> None:
        self.engine.zones[server] = lines

    def put_panel_inside(self) -> None:
        self.engine.panel_networks = set()

    def files(self, name: str) -> dict[str, str]:
        with self.pretence.lock:
            return dict(self.engine.instances[name].files)

    def calls(self) -> list[dict[str, Any]]:
        with self.pretence.lock:
            return list(self.pretence.log)

    def things(self) -> dict[str, list[str]]:
        with self.pretence.lock:
            return {
                "instances": sorted(self.engine.instances),
                "volumes": sorted(self.engine.volumes),
                "networks": sorted(self.engine.networks),
            }

    def labels(self) -> dict[str, dict[str, dict[str, str]]]:
        with self.pretence.lock:
            engine = self.engine
            kinds: dict[str, dict[str, Any]] = {
                "instances": engine.instances,
                "volumes": engine.volumes,
                "networks": engine.networks,
            }
            return {
                kind: {name: dict(thing.labels) for name, thing in things.items()}
                for kind, things in kinds.items()
            }
