"""etcd3 works with current libraries and is imported only through `compat`."""

import ast
import subprocess
import sys
from pathlib import Path

REPO = Path(__file__).resolve().parents[2]


def run(script, *flags):
    return subprocess.run(
        [sys.executable, *flags, "-c", script],
        cwd=REPO,
        capture_output=True,
        text=True,
        check=False,
    )


def test_etcd3_is_imported_without_any_warning():
    done = run("from clusters.etcd.compat import etcd3; etcd3.Etcd3Client", "-Werror")
    assert (done.returncode, done.stderr) == (0, "")


def test_client_uses_stubs_that_support_learners():
    done = run(
        "from clusters.etcd.compat import etcd3, etcdrpc\n"
        "assert etcd3.etcdrpc is etcdrpc\n"
        "assert etcdrpc.MemberAddRequest(isLearner=True).isLearner\n"
        "assert hasattr(etcdrpc, 'MemberPromoteRequest')\n"
    )
    assert done.returncode == 0, done.stderr


def test_grpc_is_not_imported_before_the_first_probe():
    done = run(
        "import sys\n"
        "import clusters.etcd.status, clusters.drivers.process\n"
        "assert not {'grpc', 'etcd3', 'aetcd', 'google.protobuf'} & set(sys.modules)\n"
    )
    assert done.returncode == 0, done.stderr


def test_nothing_else_imports_etcd3_grpc_or_its_stubs():
    importers = []
    for path in sorted((REPO / "clusters").rglob("*.py")):
        nodes = list(ast.walk(ast.parse(path.read_text())))  # not the examples' text
        names = [a.name for n in nodes if isinstance(n, ast.Import) for a in n.names]
        names += [n.module or "" for n in nodes if isinstance(n, ast.ImportFrom)]
        roots = {name.partition(".")[0] for name in names}
        if roots & {"etcd3", "grpc", "aetcd"}:
            importers.append(path.relative_to(REPO).as_posix())
    assert importers == ["clusters/etcd/compat.py"]
