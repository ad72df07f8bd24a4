"""Constructs that allow injection appear only where they were reviewed.

Ruff's `S` rules cover shells, `eval`, pickle and `yaml.load`, but can be waived in
place and do not read templates.
"""

import re
from pathlib import Path

import pytest
from kombu.exceptions import ContentDisallowed
from kombu.serialization import loads, prepare_accept_content

from etcdpanel.celery import app

pytestmark = pytest.mark.quick

ROOT = Path(__file__).resolve().parents[1]
# Each pattern, with the files that may contain it
REVIEWED = {
    r"shell=True|os\.system\(|os\.popen\(": set(),
    r"(?<![\w.])(eval|exec)\(|\bimport (pickle|marshal)|yaml\.(unsafe_)?load\(": set(),
    r"\.extra\(|\bRawSQL\b|objects\.raw\(": set(),
    r"\bmark_safe\b|autoescape off": set(),
    r"\|safe\b": {
        "templates/manual/page.html",  # rendered from the docs, with their HTML escaped
        "templates/registration/_fields.html",  # Django's help for passwords
        "templates/snapshots/_upload.html",  # a literal
    },
    # These read a server's certificate for a diagnosis, and send no credentials.
    r"verify=False|CERT_NONE|_create_unverified_context": {
        "clusters/etcd/certificates.py",
        "clusters/etcd/external/diagnosis.py",
    },
    # Anything secret comes from `secrets`.
    r"(?m)^\s*(import|from) random\b": {
        "clusters/engine/checkup/collector.py",  # jitter
        "etcdpanel/up/broker.py",  # a port
    },
}


@pytest.fixture(scope="module")
def sources():
    return {
        str(path.relative_to(ROOT)): path.read_text()
        for pattern in ("clusters/**/*.py", "etcdpanel/**/*.py", "templates/**/*.html")
        for path in ROOT.glob(pattern)
    }


@pytest.mark.parametrize("pattern", REVIEWED)
def test_construct_appears_only_in_reviewed_files(pattern, sources):
    found = {name for name, text in sources.items() if re.search(pattern, text)}
    assert found == REVIEWED[pattern]


def test_workers_refuse_pickled_messages():
    accepted = prepare_accept_content(app.conf.accept_content)
    with pytest.raises(ContentDisallowed):
        loads(b"N.", "application/x-python-serialize", "binary", accept=accepted)
