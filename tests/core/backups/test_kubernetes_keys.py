"""Counting the keys and encrypted values of Kubernetes."""

import pytest

from clusters.core.backups.key_restore import KeySelection
from clusters.core.backups.kubernetes_keys import (
    KubernetesTally,
    kubernetes_warnings,
    may_include_kubernetes_keys,
)

pytestmark = pytest.mark.quick


def count(*values, key=b"/other-prefix/secrets/a"):
    tally = KubernetesTally()
    for value in values:
        tally.add_key(key, value, is_changed=False, lease_expired=False)
    return tally.groups


@pytest.mark.parametrize(
    ("value", "names"),
    [
        (b"k8s:enc:secretbox:v1:key 2:a:b:", ["secretbox:v1:key 2"]),
        (b"k8s:enc:aesgcm:v1:\x1b[2J:", ["?"]),
        (b"k8s:enc:", ["?"]),
        (b"plain", []),
    ],
)
def test_only_the_printable_header_of_a_value_is_named(value, names):
    assert [group.encryption for group in count(value)] == names


def test_many_key_names_are_all_counted_but_not_all_kept():
    groups = count(*(b"k8s:enc:aescbc:v1:key%d:" % number for number in range(500)))
    _, warning = kubernetes_warnings(groups, KeySelection())
    assert len(groups) == 101
    assert "encrypted 500 of" in str(warning.text)
    assert len(str(warning.text)) < 600


@pytest.mark.parametrize(
    ("selection", "may_include"),
    [
        (KeySelection(), True),
        (KeySelection(prefix="/reg"), True),
        (KeySelection(prefix="/kubernetes.io/secrets/"), True),
        (KeySelection(keys=("/app/a", "/registry/pods/a")), True),
        (KeySelection(prefix="/registry-cache/"), False),
        (KeySelection(keys=("/app/a",)), False),
    ],
)
def test_only_selections_that_overlap_kubernetes_are_compared(selection, may_include):
    assert may_include_kubernetes_keys(selection) == may_include
