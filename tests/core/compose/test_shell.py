"""Import of etcd services that are started by a shell script."""

import pytest

from tests.core.compose.test_importer import codes, format_lines, member, read_services

pytestmark = pytest.mark.quick

BITNAMI = "/opt/bitnami/scripts/etcd"


def shell(script, **more):
    return {**member(command=["bash", "-ec", script]), **more}


@pytest.mark.parametrize(
    "script",
    [
        "etcd --max-wals 7",
        "mkdir -p '/a;b' && exec /usr/bin/etcd \\\n  --max-wals=7 2>&1\n",
        "# don't wait\nexport ETCD_MAX_WALS=7\netcd",
        "ETCD_MAX_WALS='7' exec etcd",
        f"umask 077; exec {BITNAMI}/run.sh --max-wals 7",
        f"{BITNAMI}/setup.sh\n{BITNAMI}/entrypoint.sh {BITNAMI}/run.sh --max-wals 7",
    ],
)
def test_a_script_that_prepares_and_starts_etcd_is_read(script):
    assert read_services({"a": shell(script)}).request.options == {"max_wals": 7}


def test_commands_that_will_not_run_are_named_without_their_arguments():
    reading = read_services({"a": shell("echo secret; chmod 700 /d; etcd")})
    assert any(
        "not run: echo, chmod." in line for line in format_lines(reading.changed)
    )


@pytest.mark.parametrize(
    "service",
    [
        shell("etcd --name $$(hostname)"),
        shell('etcd --name "$$HOSTNAME"'),
        shell(". /settings; etcd"),
        shell("etcd & sleep 3; etcdctl put k v; wait"),
        shell(f"if true; then {BITNAMI}/run.sh; fi"),
        shell("apk add etcd && etcd --name a", image="alpine"),
        member(entrypoint="/start.sh"),
    ],
)
def test_other_scripts_are_rejected(service):
    assert codes(read_services({"a": service})) == ["compose_shell"]


@pytest.mark.parametrize(
    "client",
    [
        shell(
            "until nc -z etcd 2379; do sleep 1; done; app --store etcd -v", image="app"
        ),
        shell("etcdctl --endpoints etcd:2379 put k v"),
        member(entrypoint="/seed.sh"),
    ],
)
def test_a_client_with_a_script_is_not_a_member(client):
    assert read_services({"etcd": member(), "client": client}).request.size == 1


def test_a_compose_variable_without_a_value_is_named():
    reading = read_services({"a": shell("etcd --name ${NAME}")})
    assert codes(reading) == ["compose_variable_missing"]
