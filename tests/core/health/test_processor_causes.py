"""Diagnosis of CPU architecture errors, from recorded kernel and etcd text."""

import json

import pytest

from clusters.core.health.diagnosis import explain_log

pytestmark = pytest.mark.quick

KERNEL = "exec /usr/local/bin/etcd: exec format error"
BOTH = "/usr/local/bin/etcd is a program for arm64, the engine's processor is amd64"
SINCE = "etcd on unsupported architecture since ETCD_UNSUPPORTED_ARCH is"


def line(level, msg, **fields):
    return json.dumps(
        {"level": level, "ts": "2026-11-22T18:00:00Z", "msg": msg, **fields}
    )


@pytest.mark.parametrize(
    ("log", "code", "words", "advice"),
    [
        (
            [KERNEL, BOTH],
            "image_for_other_processor",
            ["arm64", "amd64"],
            "Pull or load the image for amd64.",
        ),
        ([KERNEL], "program_not_for_processor", ["processor"], "for this processor"),
        (
            ["standard_init_linux.go:228: exec user process caused: exec format error"],
            "program_not_for_processor",
            ["processor"],
            "for this processor",
        ),
        (
            ["etcd on unsupported platform without ETCD_UNSUPPORTED_ARCH=arm64 set"],
            "processor_needs_newer_etcd",
            ["etcd 3.4", "arm64"],
            "Choose etcd 3.5 or newer.",
        ),
        (
            ["etcd on unsupported platform without ETCD_UNSUPPORTED_ARCH=riscv64 set"],
            "processor_not_supported",
            ["riscv64"],
            "amd64 or arm64",
        ),
        (
            [line("error", f"running {SINCE} set", arch="riscv64")],
            "processor_not_supported",
            ["riscv64"],
            "amd64 or arm64",
        ),
        (
            [line("error", f"Refusing to run {SINCE} not set", arch="riscv64")],
            "processor_not_supported",
            ["riscv64"],
            "amd64 or arm64",
        ),
    ],
)
def test_diagnosis_names_the_architecture_and_gives_advice(log, code, words, advice):
    found = explain_log(log)
    assert found.code == code
    assert all(word in str(found.cause) for word in words)
    assert advice in str(found.advice)


def test_tolerated_unsupported_architecture_is_not_a_failure():
    message = f"running {SINCE} set".replace("since", '"arm64" since')
    assert explain_log([message, line("info", "ready to serve")]) is None
    assert explain_log([line("info", f"running {SINCE} set", arch="arm64")]) is None
