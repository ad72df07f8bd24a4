"""Applying `.env` values to services, and reporting missing variables."""

import pytest

from clusters.core.compose.environment import apply_env_values
from clusters.core.compose.importer import read_compose
from clusters.core.compose.variables import substitute_known
from clusters.core.errors import SpecError

pytestmark = pytest.mark.quick

VALUES = {
    "TAG": "v3.6.17",
    "EMPTY": "",
    "ETCD_NAME": "n$1",
    "ETCD_HEARTBEAT_INTERVAL": "250",
    "PASSWORD": "hunter2",
    "ETCD_ROOT_PASSWORD": "hunter2",
}
IMAGE = "quay.io/coreos/etcd:${TAG}"


def supplied(**services):
    return apply_env_values({"services": services}, VALUES)


@pytest.mark.parametrize(
    ("written", "known"),
    [
        ("$TAG-${TAG}", "v3.6.17-v3.6.17"),
        ("$ETCD_NAME", "n$$1"),
        ("$$TAG ${OTHER}", "$$TAG ${OTHER}"),
        ("${EMPTY-x}|${EMPTY:-x}|${TAG:-x}", "|${EMPTY:-x}|v3.6.17"),
        ("${OTHER:-${TAG}}", "${OTHER:-v3.6.17}"),
        ("${OTHER:-${TAG}${MORE}}", "v3.6.17${MORE}"),
        ("${TAG:+a${TAG}}|${EMPTY:+b}|${EMPTY+c}|${OTHER+d}", "av3.6.17||c|${OTHER+d}"),
        ("${TAG:?why}|${EMPTY:?why}|${EMPTY?why}", "v3.6.17|${EMPTY:?why}|"),
        ("${TAG", "${TAG"),
    ],
)
def test_known_variables_are_substituted(written, known):
    assert substitute_known(written, VALUES.get) == known


def test_only_etcd_settings_are_substituted():
    app = {"image": "app:${TAG}", "environment": {"P": "${PASSWORD}"}}
    body = {
        "image": IMAGE,
        "labels": ["${PASSWORD}"],
        "environment": ["ETCD_NAME", "P=${PASSWORD}", "Q", "ETCD_ROOT_PASSWORD"],
    }
    found = supplied(etcd=body, app=app)
    assert found.document["services"] == {
        "etcd": {
            "image": "quay.io/coreos/etcd:v3.6.17",
            "labels": ["${PASSWORD}"],
            "environment": [
                "ETCD_NAME=n$$1",
                "P=${PASSWORD}",
                "Q",
                "ETCD_ROOT_PASSWORD",
            ],
        },
        "app": app,
    }
    assert found.used == {"TAG": "v3.6.17", "ETCD_NAME": "n$1"}


@pytest.mark.parametrize("file", [".env", ["./.env"], [{"path": ".env"}]])
def test_env_file_supplies_all_etcd_settings(file):
    body = {"image": IMAGE, "env_file": file, "environment": {"ETCD_NAME": "own"}}
    service = supplied(etcd=body).document["services"]["etcd"]
    assert "env_file" not in service
    assert service["environment"] == {
        "ETCD_NAME": "own",
        "ETCD_HEARTBEAT_INTERVAL": "250",
        "ETCD_ROOT_PASSWORD": "${ETCD_ROOT_PASSWORD}",
    }


@pytest.mark.parametrize("written", ["ETCD_NAME=own", True])
def test_invalid_environment_is_left_unchanged(written):
    body = {"image": IMAGE, "env_file": ".env", "environment": written}
    service = supplied(etcd=body).document["services"]["etcd"]
    assert service["environment"] == written


@pytest.mark.parametrize("name", ["ETCD_ROOT_PASS", "ETCD_ADMIN_PWD"])
def test_passwords_are_not_copied_from_the_env_file(name):
    values = {"TAG": "v3.6.17", name: "hunter2"}
    body = {"image": IMAGE, "env_file": ".env"}
    found = apply_env_values({"services": {"etcd": body}}, values)
    assert found.used == {"TAG": "v3.6.17"}
    assert "hunter2" not in str(found)


def test_sharing_the_env_file_does_not_make_a_service_etcd():
    values = VALUES | {"ETCD_LISTEN_CLIENT_URLS": "http://0.0.0.0:2379"}
    app = {"image": "example/app", "env_file": ".env"}
    services = {"etcd": {"image": IMAGE, "env_file": ".env"}, "app": app}
    found = apply_env_values({"services": services}, values).document
    assert found["services"]["app"] == app
    reading = read_compose(found, name="x", version="")
    assert reading.request.size == 1
    assert "ETCD_LISTEN_CLIENT_URLS" in found["services"]["etcd"]["environment"]


def test_other_env_files_stay_unresolved():
    body = {"image": IMAGE, "env_file": [".env", "more.env"]}
    service = supplied(etcd=body).document["services"]["etcd"]
    assert service["env_file"] == ["more.env"]


def test_missing_env_file_is_reported():
    body = {"image": "quay.io/coreos/etcd:v3.6.17", "env_file": "./.env"}
    reading = read_compose({"services": {"etcd": body}}, name="x", version="")
    assert [str(line.text) for line in reading.not_understood] == [
        "The .env file is missing. Upload it with the Compose file."
    ]


def test_base_service_is_substituted_too():
    part = {"environment": {"ETCD_HEARTBEAT_INTERVAL": None}}
    found = supplied(etcd={"image": IMAGE, "extends": "part"}, part=part)
    assert found.document["services"]["part"] == {
        "environment": {"ETCD_HEARTBEAT_INTERVAL": "250"}
    }


@pytest.mark.parametrize("services", [None, [], {"a": None}, {"a": {"ports": 5}}])
def test_invalid_services_are_left_unchanged(services):
    assert apply_env_values({"services": services}, VALUES).document == {
        "services": services
    }


def test_broken_service_is_left_unchanged():
    found = supplied(etcd={"image": IMAGE}, app=None)
    assert found.document["services"]["app"] is None


def test_oversized_substitution_is_rejected():
    body = {"image": IMAGE, "command": "$LONG" * 1000}
    with pytest.raises(SpecError, match="are too long"):
        apply_env_values({"services": {"a": body}}, {"LONG": "x" * 100_000})


def test_oversized_document_is_left_unchanged():
    large = {"services": {"a": {"image": IMAGE, "command": ["x" * 8000] * 10_000}}}
    assert apply_env_values(large, VALUES).document is large


def problems(**body):
    one = {"image": "quay.io/coreos/etcd:v3.6.17", **body}
    reading = read_compose({"services": {"a": one, "b": one}}, name="x", version="")
    lines = (*reading.understood, *reading.changed, *reading.not_understood)
    assert not any("${" in str(line.text) for line in lines)
    return [str(problem.text) for problem in reading.problems]


def test_missing_variable_is_reported_once_with_all_locations():
    messages = problems(
        ports=["${PORT}:2379"],
        command="etcd --initial-cluster-state ${STATE} --quota-backend-bytes ${PORT}",
    )
    assert [message.partition(" has no value")[0] for message in messages] == [
        "a, b: command: The variable STATE",
        "a, b: command; a, b: ports: The variable PORT",
    ]


def test_variable_is_not_confused_with_a_longer_name():
    command = "etcd --discovery http://store/v2/keys/$TOKEN --name n$TOKEN_2"
    messages = problems(command=command)
    assert [message.partition(" has no value")[0] for message in messages] == [
        "a, b: command: The variable TOKEN_2",
    ]


def test_consequences_of_a_missing_variable_are_not_reported():
    body = {"image": "quay.io/coreos/etcd:v3.6.17", "ports": ["${PORT}:2379"]}
    reading = read_compose({"services": {"a": body}}, name="x", version="")
    lines = (*reading.understood, *reading.changed)
    assert [line.key for line in lines if "port" in str(line.text).lower()] == []


def test_unrelated_problems_are_reported_with_missing_variables():
    messages = problems(ports=["${PORT}:2379"], command="etcd --config-file=/x")
    assert "The variable PORT" in messages[0]
    assert "from a configuration file" in messages[1]


@pytest.mark.parametrize("item", ["ETCD_NAME: node0", {"ETCD_NAME": "node0"}])
def test_colon_in_an_environment_list_is_explained(item):
    image = "quay.io/coreos/etcd:v3.6.17"
    services = {"a": {"image": image, "environment": [item]}}
    reading = read_compose({"services": services}, name="x", version="")
    assert [str(problem.text) for problem in reading.problems] == [
        (
            "a: environment: In a list, write ETCD_NAME=node0: with a colon, Docker "
            "reads the whole text as the name."
        )
    ]


def test_passwords_never_appear_in_the_result():
    environment = [
        "MY_PASSWORD=hunter2",
        "ETCD_API_KEY=${K:-hunter2}",
        "PASSWD: hunter2",
    ]
    one = {"image": "bitnami/etcd:3.5", "environment": environment}
    one["command"] = "etcd --discovery-password hunter2"
    reading = read_compose({"services": {"a": one}}, name="x", version="")
    assert "hunter2" not in str(reading)
