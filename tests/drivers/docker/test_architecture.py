"""Images for another CPU architecture, which Docker accepts but cannot run."""

import hashlib
import io
import json
import struct
import tarfile

import pytest

from clusters.core.health.diagnosis import explain_log
from clusters.drivers.elf import parse_elf_architecture
from tests.drivers.docker_world import docker_world

ARM64, AMD64 = 183, 62
PROGRAM = "usr/local/bin/etcd"


@pytest.fixture(params=["old", "new"])
def world(request):
    with docker_world(request.param) as world:
        yield world


def elf_header(number, *, order="<"):
    """Build an ELF header, the only part that the kernel checks first."""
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


def load_image(world, content, architecture):
    """Load an image as `docker load` does and return its reference."""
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


@pytest.mark.real
@pytest.mark.parametrize("declared_architecture", ["arm64", "amd64"])
def test_mismatch_is_detected_regardless_of_image_metadata(
    world, declared_architecture
):
    log = log_of(world, load_image(world, elf_header(ARM64), declared_architecture))
    found = explain_log(log)
    assert found.code == "image_for_other_processor"
    assert "for arm64, but the engine runs on amd64" in str(found.cause)
    assert str(found.advice) == "Pull or load the image for amd64."
    assert found.line == log[-1]


@pytest.mark.real
def test_non_elf_file_falls_back_to_image_metadata(world):
    log = log_of(world, load_image(world, b"etcd", "arm64"))
    assert explain_log(log).code == "image_for_other_processor"


@pytest.mark.real
def test_non_elf_file_in_a_native_image_is_no_mismatch(world):
    log = log_of(world, load_image(world, b"etcd", "amd64"))
    assert explain_log(log).code == "program_not_for_processor"


@pytest.mark.parametrize(
    ("header", "name"),
    [
        (elf_header(AMD64), "amd64"),
        (elf_header(21), "ppc64le"),
        (elf_header(21, order=">"), "ppc64"),
        (elf_header(22, order=">"), "s390x"),
        (elf_header(9999), ""),
        (elf_header(AMD64)[:19], ""),
        (b"#!/bin/sh\n" * 4, ""),
        (b"", ""),
    ],
)
def test_architecture_is_read_from_the_elf_header(header, name):
    assert parse_elf_architecture(header) == name
