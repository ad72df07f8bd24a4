"""Reading Bitnami's ETCD_ROOT_PASSWORD from a Compose file."""

import pytest

from clusters.core.compose.environment import apply_env_values
from clusters.core.compose.importer import read_compose

NAME = "ETCD_ROOT_PASSWORD"
VARIABLES = {"PW": "s3$cret", NAME: "s3cret", "EMPTY": ""}


def read(*bodies):
    peers = ",".join(f"e{n}=http://e{n}:2380" for n in range(len(bodies)))
    services = {
        f"e{n}": {
            "image": "bitnami/etcd:3.6.17",
            "command": f"etcd --name e{n} --initial-cluster {peers} "
            f"--initial-advertise-peer-urls http://e{n}:2380",
        }
        | body
        for n, body in enumerate(bodies)
    }
    document = apply_env_values({"services": services}, VARIABLES).document
    reading = read_compose(document, name="a", version="3.6.17", variables=VARIABLES)
    assert "s3" not in str(reading)
    assert not reading.problems
    return reading


def having(value, name=NAME):
    return {"environment": {name: value}}


@pytest.mark.parametrize(
    ("body", "password"),
    [
        (having("s3$$cret"), "s3$cret"),
        (having("${PW}"), "s3$cret"),
        (having("${UNSET:-s3cret}"), "s3cret"),
        (having(1234), "1234"),
        ({"environment": [NAME]}, "s3cret"),
        ({"env_file": ".env"}, "s3cret"),
        (having("s3cret") | {"image": "example.org/our/etcd:3.6.17"}, "s3cret"),
        (having(""), ""),
        (having("${EMPTY}"), ""),
        (having("yes", "ALLOW_NONE_AUTHENTICATION") | {"env_file": "other.env"}, ""),
    ],
)
def test_the_password_is_the_one_that_the_container_would_get(body, password):
    request = read(body).request

    assert (request.wants_auth, request.root_password) == (bool(password), password)
    assert "s3" not in str(request.as_json())


@pytest.mark.parametrize(
    ("bodies", "reason"),
    [
        ([having("${UNSET}")], "has no value"),
        ([having("${UNSET:-}")], "has no value"),
        ([having("x$s3cret")], "has no value"),
        ([having("s3cret$")], "as $$"),
        ([having("s3" * 37)], "72 bytes"),
        ([having("/run/secrets/root", f"{NAME}_FILE")], "cannot read a file"),
        ([{"env_file": "other.env"}], "was not supplied"),
        ([having("no", "ALLOW_NONE_AUTHENTICATION") | {"env_file": "x"}], "supplied"),
        ([having("s3cret"), having("s3cret2")], "different passwords"),
        ([having("s3cret") | {"image": "quay.io/coreos/etcd:v3.6.17"}], "Bitnami"),
    ],
)
def test_a_password_that_cannot_be_imported_is_explained(bodies, reason):
    reading = read(*bodies)

    assert (reading.request.wants_auth, reading.request.root_password) == (True, "")
    assert any(reason in str(note.text) for note in reading.not_understood)
