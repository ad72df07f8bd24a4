"""A TLS cluster on fake machines, with its faults and a simulated clock."""

from datetime import datetime, timedelta

from django.db.models import F

from clusters import actions, queries
from clusters.core.errors import Unavailable
from clusters.core.text import say
from clusters.drivers.memory import MemoryDriver
from clusters.engine import sweep
from clusters.engine.operations import dispatch
from clusters.engine.tls.delivery import deliver_due
from clusters.models import (
    Cluster,
    Host,
    Observation,
    Operation,
    StepRecord,
    TlsDelivery,
)
from clusters.models.operation import ACTIVE_STATES
from clusters.queries import ChangeRequest
from tests.drivers.fake.members import fatal
from tests.engine import machines
from tests.engine.conftest import ACTOR
from tests.engine.health.test_outdated_definition import back_up
from tests.incidents.follower import Follower
from tests.support.tls import aged_certificates

TICK = timedelta(seconds=20)
# The longest that the panel may make an operator wait, in simulated time.
PATIENCE = timedelta(minutes=6)
_TIMES = (
    (StepRecord, ("started_at",)),
    (Observation, ("since",)),
    (Operation, ("created_at", "next_run_at", "deadline")),
    (TlsDelivery, ("due_at",)),
)


class FakeSite(Follower):
    """Each observation runs the background jobs once, and advances the clock."""

    def __init__(self, world, api, monkeypatch):
        super().__init__()
        self.world, self.api = world, api
        self.old_database = back_up()
        self._waited = timedelta()
        self._dead, self._reinstalled, self._full = set(), set(), {}
        call = MemoryDriver._call

        def check_identity(driver, *arguments):
            if driver._socket_path.rpartition("-")[2] in self._reinstalled:
                raise Unavailable(say("It is another engine."), code="engine_changed")
            return call(driver, *arguments)

        monkeypatch.setattr(MemoryDriver, "_call", check_identity)

    # Following

    def observe(self):
        for model, fields in _TIMES:
            model.objects.update(**{field: F(field) - TICK for field in fields})
        # Otherwise repairs would move before it, and not count toward their limit.
        for pk, adopted in Cluster.objects.values_list("pk", "adopted"):
            if "at" in adopted:
                at = (datetime.fromisoformat(adopted["at"]) - TICK).isoformat()
                Cluster.objects.filter(pk=pk).update(adopted=adopted | {"at": at})
        sweep.check_hosts()
        for operation in Operation.objects.filter(state__in=ACTIVE_STATES):
            dispatch.advance_operation(operation.pk)
        deliver_due()
        sweep.check_clusters()
        cluster = self.api.found("/clusters/a/")
        self._waited += TICK
        history = Operation.objects.values_list("kind", "state", "code")
        assert self._waited <= PATIENCE, (
            f"{self.actions} {cluster['verdict']} {cluster['next_act']} {[*history]}"
        )
        refused = history.filter(state__in=("rejected", "errored"), via="rest")
        assert not refused
        return cluster

    def await_repairs(self):
        """Let automatic repair finish a rollback; it may first pause for its limit."""
        Operation.objects.update(created_at=F("created_at") - sweep.REPAIR_WINDOW)
        self._waited = timedelta()
        while queries.cluster_page("a").drift:
            self.observe()

    def send(self, request):
        response = self.api.send(request["method"], request["path"], request["body"])
        assert response.status_code < 300, (request, response.json())
        self._waited = timedelta()
        accepted = Host.objects.filter(engine_id="").values_list("name", flat=True)
        self._reinstalled -= set(accepted)

    def is_gone(self, host):
        return host in self._dead

    def act_outside(self, step):
        assert step["words"] == f"Free disk space on {step['host']}", step
        self.world.die_on_start(self._full.pop(step["host"]), [], times=0)

    # Faults

    def freeze(self, *members):
        for member in self._running(members):
            self.world.freeze(f"a-{member}")

    def kill(self, *members):
        for member in self._running(members):
            self.world.crash(f"a-{member}")

    def corrupt(self, *members):
        for member in self._running(members):
            self.world.damage(f"a-{member}")
            self.world.crash(f"a-{member}")

    def lose(self, *members):
        volumes = self.world.things()["volumes"]
        for member in members:
            self.world.remove(f"a-{member}")
            for volume in (v for v in volumes if v.startswith(f"a-{member}-data")):
                self.world.remove(volume)

    def fill_quota(self):
        for member in self._running(self._hosts()):
            self.world.fill(f"a-{member}", 2 * 1024**3)

    def fill_disk(self, member):
        if self._running([member]):
            self._full[self._hosts()[member]] = instance = f"a-{member}"
            lines = [fatal("write wal: no space left on device")]
            self.world.die_on_start(instance, lines, times=1000)
            self.world.crash(instance)

    def expire_certificates(self):
        aged_certificates.age("a", -1, self._running(self._hosts()))
        aged_certificates.make_due("a")

    def restore_old_database(self):
        """Restore the database from before a change of options and of the CAs."""
        Operation.objects.filter(state__in=ACTIVE_STATES).delete()
        self.old_database.put_back()

    def power_off(self, *members):
        hosts = {self._hosts()[member] for member in members} - self._dead
        machines.power_off(self.world, *hosts)
        self._dead |= hosts

    def reinstall(self, member):
        if (host := self._hosts()[member]) not in self._dead:
            self.lose(member)
            Host.objects.filter(name=host).update(engine_id="before")
            self._reinstalled.add(host)

    def renumber(self, *members):
        for host in {self._hosts()[member] for member in members} - self._dead:
            machines.renumber(self.world, host, f"10.0.1.{host[1:]}")

    # History

    def request_change(self, kind, accept=(), **fields):
        request = ChangeRequest(kind=kind, **fields)
        return actions.change_members(ACTOR, "a", request, accept=accept, confirm="a")

    def _hosts(self):
        return {m.name: m.host for m in Cluster.objects.get().to_spec().members}

    def _running(self, members):
        instances = self.world.things()["instances"]
        return [member for member in members if f"a-{member}" in instances]
