import pytest

from clusters.core.etcd.images import (
    full_reference,
    image_problems,
    image_version,
    split_reference,
)
from clusters.core.etcd.releases import Version

pytestmark = pytest.mark.quick

DIGEST = "sha256:" + "0" * 64
LONG_DIGEST = "sha512:" + "0" * 128


@pytest.mark.parametrize(
    ("reference", "parts"),
    [
        ("etcd", ("etcd", "", "")),
        ("etcd:v3.6.17", ("etcd", "v3.6.17", "")),
        ("etcd:35", ("etcd", "35", "")),
        ("quay.io/coreos/etcd:v3.6.17", ("quay.io/coreos/etcd", "v3.6.17", "")),
        ("127.0.0.1:5000/etcd", ("127.0.0.1:5000/etcd", "", "")),
        ("127.0.0.1:5000/a/b/etcd:1", ("127.0.0.1:5000/a/b/etcd", "1", "")),
        (f"etcd@{DIGEST}", ("etcd", "", DIGEST)),
        (f"registry:5000/etcd:v1@{DIGEST}", ("registry:5000/etcd", "v1", DIGEST)),
        ("Mirror.Example/etcd:v1", ("Mirror.Example/etcd", "v1", "")),
        ("MIRROR:5000/etcd", ("MIRROR:5000/etcd", "", "")),
        ("[::1]:5000/coreos/etcd:v1", ("[::1]:5000/coreos/etcd", "v1", "")),
        ("[2001:db8::1]/etcd", ("[2001:db8::1]/etcd", "", "")),
        (f"etcd@{LONG_DIGEST}", ("etcd", "", LONG_DIGEST)),
        ("a__b/c-d.e/etcd", ("a__b/c-d.e/etcd", "", "")),
        ("e" * 255, ("e" * 255, "", "")),
        (
            f"quay.io/{'e' * 255}:{'t' * 128}@{DIGEST}",
            (f"quay.io/{'e' * 255}", "t" * 128, DIGEST),
        ),
    ],
)
def test_references_are_split(reference, parts):
    assert split_reference(reference) == parts


@pytest.mark.parametrize(
    "reference",
    [
        "",
        "Etcd",
        "etcd:",
        "etcd:v 1",
        "/etcd",
        "etcd/",
        "a//b",
        "etcd@sha256:12",
        "https://quay.io/etcd",
        "-etcd",
        "etcd\n",
        "etcd:" + "x" * 129,
        "e" * 256,
        "a..b",
        "Mine/Etcd",
        "[::1]:5000",
        "[localhost]/etcd",
        "etcd@sha512:" + "0" * 64,
        "etcd:ｖ1",  # noqa: RUF001
        "a-" * 5000,
    ],
)
def test_invalid_reference_is_rejected(reference):
    assert split_reference(reference) is None


@pytest.mark.parametrize(
    ("reference", "version"),
    [
        ("etcd:v3.6.17", Version(3, 6, 17)),
        ("127.0.0.1:5000/etcd:3.5.36", Version(3, 5, 36)),
        ("etcd:v3.6.17-arm64", None),
        ("etcd", None),
        ("no reference", None),
    ],
)
def test_the_tag_names_the_version(reference, version):
    assert image_version(reference) == version


@pytest.mark.parametrize(
    ("image", "pulled"),
    [
        ("", "quay.io/coreos/etcd:v3.7.4"),
        ("127.0.0.1:5000/etcd", "127.0.0.1:5000/etcd:v3.7.4"),
        ("etcd:mine", "etcd:mine"),
        (f"etcd@{DIGEST}", f"etcd@{DIGEST}"),
    ],
)
def test_full_reference_has_a_tag_or_digest(image, pulled):
    assert full_reference(image, "quay.io/coreos/etcd", "3.7.4") == pulled


@pytest.mark.parametrize(
    ("image", "version", "found"),
    [
        ("", "", []),
        ("etcd", "", []),
        ("etcd:v3.6.17", "", []),
        ("etcd:v3.6.17", "v3.6.17", []),
        ("etcd:mine", "3.6.17", []),
        (f"etcd:latest@{DIGEST}", "3.6.17", []),
        ("Not One", "", ["image: image_invalid"]),
        ("etcd:latest", "3.6.17", ["image: image_latest"]),
        ("etcd:latest", "", ["image: image_latest", "version: version_missing"]),
        ("etcd:v3.6.17", "3.7.4", ["image: image_version_differs"]),
        ("etcd:mine", "", ["version: version_missing"]),
        (f"etcd@{DIGEST}", "", ["version: version_missing"]),
    ],
)
def test_image_must_be_valid_and_match_the_version(image, version, found):
    problems = image_problems(image, version)
    assert [f"{problem.field}: {problem.code}" for problem in problems] == found


def test_a_very_long_image_is_refused_at_once():
    assert split_reference("a" * 100_000 + "!") is None
    (problem,) = image_problems("a" * 100_000 + "!", "")
    assert len(str(problem.text)) < 200
