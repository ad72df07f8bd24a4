"""An image for another processor: an engine takes it, the kernel does not run it."""

import hashlib
import io
import json
import struct
import tarfile

import pytest

from clusters.core.diagnosis import explain_log
from clusters.drivers.docker.processors import parse_elf_architecture
from tests.drivers.docker_world import docker_world

pytestmark = pytest.mark.sampled(one_of=["world"])

ARM64, AMD64 = 183, 62
PROGRAM = "usr/local/bin/etcd"


@pytest.fixture(params=["old", "new"])
def world(request):
    with docker_world(request.param) as world:
        yield world


def program(number, *, order="<"):
    """The header of an ELF file, which is all that the kernel looks at first."""
    mark = b"\x7fELF\x02" + (b"\x01" if order == "<" else b"\x02") + b"\x01"
    return mark.ljust(16, b"\0") + struct.pack(f"{order}HHI", 2, number, 1) + bytes(100)


def archive(files):
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size, entry.mode = len(content), 0o755
            archive.addfile(entry, io.BytesIO(content))
    return packed.getvalue()


def load(world, content, architecture):
    """As `docker load` of what was saved on another machine; its reference."""
    layer = archive({PROGRAM: content})
    digest = f"sha256:{hashlib.sha256(layer).hexdigest()}"
    config = {
        "architecture": architecture,
        "os": "linux",
        "config": {},
        "rootfs": {"type": "layers", "diff_ids": [digest]},
    }
    reference = f"{world.name}/etcd:v3.6.17"
    manifest = {"Config": "c.json", "RepoTags": [reference], "Layers": ["l.tar"]}
    files = {
        "c.json": json.dumps(config).encode(),
        "l.tar": layer,
        "manifest.json": json.dumps([manifest]).encode(),
    }
    world.images.add(reference)
    list(world.raw.load_image(archive(files)))
    return reference


def log_of(world, image):
    launch = world.launch(image=image)
    instance = world.run(launch)
    world.raw.wait(instance.id, timeout=60)
    return world.driver.log_tail(launch.name, 10)


@pytest.mark.parametrize("said", ["arm64", "amd64"])
def test_both_processors_are_named_whatever_the_image_says_of_itself(world, said):
    log = log_of(world, load(world, program(ARM64), said))
    found = explain_log(log)
    assert found.code == "image_for_other_processor"
    assert "for arm64, but the engine runs on amd64" in str(found.cause)
    assert str(found.advice) == "Pull or load the image for amd64."
    assert found.line == log[-1]


def test_a_file_that_is_no_program_is_told_by_what_the_image_says(world):
    log = log_of(world, load(world, b"etcd", "arm64"))
    assert explain_log(log).code == "image_for_other_processor"


def test_a_file_that_is_no_program_at_all_is_of_no_other_processor(world):
    log = log_of(world, load(world, b"etcd", "amd64"))
    assert explain_log(log).code == "program_not_for_processor"


@pytest.mark.parametrize(
    ("header", "name"),
    [
        (program(AMD64), "amd64"),
        (program(21), "ppc64le"),
        (program(21, order=">"), "ppc64"),
        (program(22, order=">"), "s390x"),
        (program(9999), ""),
        (program(AMD64)[:19], ""),
        (b"#!/bin/sh\n" * 4, ""),
        (b"", ""),
    ],
)
def test_the_header_of_a_program_names_its_processor(header, name):
    assert parse_elf_architecture(header) == name
