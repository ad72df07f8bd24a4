"""`manage.py export_cluster` and `import_cluster`."""

import io
import sys

import pytest
import yaml

from clusters.models import Cluster, Operation
from tests.api.test_import_export import PUBLIC, compose
from tests.support.accounts import secrets


@pytest.fixture
def file(tmp_path):
    """Write a Compose file with three members and return its path."""
    path = tmp_path / "compose.yml"
    path.write_text(compose())
    return str(path)


@pytest.fixture
def run_import(manage, host, file):
    """Return a function that runs `import_cluster FILE --name shop --host world`."""

    def ask(*more, path=file):
        arguments = ("import_cluster", path, "--name", "shop", "--host", "world")
        return manage(*arguments, *more)

    return ask


def test_a_cluster_is_printed_as_a_compose_file(manage, create):
    create()
    done = manage("export_cluster", "a")
    assert (done.code, done.err) == (0, "")
    assert len(yaml.safe_load(done.out)["services"]) == 3


@pytest.mark.parametrize("form", ["compose", "commands", "systemd", "zone"])
def test_every_format_can_be_written_to_a_folder(manage, create, tmp_path, form):
    create()
    folder = tmp_path / "out" / form
    done = manage("export_cluster", "a", "--format", form, "--to", str(folder))
    assert done.code == 0, done.err
    assert done.out.splitlines() == [str(path) for path in sorted(folder.iterdir())]
    files = manage("export_cluster", "a", "--format", form, "--json").json()["files"]
    assert {path.name: path.read_text() for path in folder.iterdir()} == files


def test_multiple_files_are_printed_under_their_names(manage, create):
    create()
    out = manage("export_cluster", "a", "--format", "systemd").out
    names = manage("export_cluster", "a", "--format", "systemd", "--json").json()
    for name in names["files"]:
        assert f"# {name}\n" in out


def test_invalid_format_cluster_or_folder_is_bad_input(manage, create, tmp_path):
    create()
    done = manage("export_cluster", "a", "--format", "x")
    assert done.code == 2
    assert done.err.startswith("format: Choose one of: compose")
    assert manage("export_cluster", "nix").code == 2
    (tmp_path / "file").touch()
    done = manage("export_cluster", "a", "--to", str(tmp_path / "file"))
    assert done.code == 2
    assert done.err.startswith("to: ")


def test_import_creates_a_cluster(run_import):
    done = run_import()
    assert (done.code, done.err) == (0, "")
    assert f"operation {Operation.objects.get().pk}" in done.out
    names = Cluster.objects.get().members.values_list("name", flat=True)
    assert list(names) == ["m1", "m2", "m3"]


def test_wait_reports_serving_members(run_import, worker):
    done = run_import("--wait")
    assert (done.code, done.err) == (0, "")
    assert "shop: All members are serving." in done.out


def test_file_can_be_read_from_stdin(run_import, monkeypatch):
    monkeypatch.setattr(sys, "stdin", io.StringIO(compose()))
    assert run_import(path="-").code == 0


def test_utf16_file_from_powershell_is_accepted(run_import, tmp_path, monkeypatch):
    path = tmp_path / "windows.yml"
    path.write_bytes(compose().replace("\n", "\r\n").encode("utf-16"))
    assert run_import("--dry-run", path=str(path)).code == 0
    piped = io.TextIOWrapper(io.BytesIO(path.read_bytes()))
    monkeypatch.setattr(sys, "stdin", piped)
    assert run_import("--dry-run", path="-").code == 0


def test_adjacent_env_file_is_read_as_compose_does(run_import, tmp_path, caplog):
    caplog.set_level("DEBUG")
    path, other = tmp_path / "some.yml", tmp_path / "other.env"
    path.write_text(secrets.SERVICES)
    other.write_text(secrets.ENV_FILE.replace("3.5.36", "3.6.17"))
    alone = run_import("--dry-run", path=str(path))
    assert alone.err.startswith("compose: etcd: image: The variable ETCD_TAG has no")
    (tmp_path / ".env").write_text(secrets.ENV_FILE)
    found = run_import("--dry-run", path=str(path))
    assert f"Reading variables from {tmp_path / '.env'}." in found.out
    assert "of etcd 3.5.36" in found.out
    named = run_import("--dry-run", "--env-file", str(other), path=str(path))
    assert "of etcd 3.6.17" in named.out
    gone = run_import("--env-file", str(tmp_path / "gone"), path=str(path))
    assert (gone.code, gone.err[:10]) == (2, "env-file: ")
    for_programs = run_import("--dry-run", "--json", path=str(path))
    assert for_programs.json()["plan"]["version"] == "3.5.36"
    made = run_import(path=str(path))
    assert made.code == 0
    answers = (alone, found, named, gone, for_programs, made)
    shown = "".join(done.out + done.err for done in answers)
    assert secrets.PASSWORD not in shown + secrets.everything_stored() + caplog.text


def test_dry_run_prints_the_parsed_settings_and_the_plan(run_import):
    done = run_import("--dry-run")
    assert (done.code, done.err) == (0, "")
    assert "Understood:" in done.out
    assert "shop: 3 members of etcd 3.5.36, of which 1 can fail." in done.out
    found = run_import("--dry-run", "--json").json()
    assert found["request"]["name"] == "shop"
    assert found["plan"]["version"] == "3.5.36"
    assert not Cluster.objects.exists()


def test_placeholder_token_is_rejected_unless_renewed(run_import, tmp_path):
    path = tmp_path / "public.yml"
    path.write_text(compose(PUBLIC))
    done = run_import(path=str(path))
    assert done.code == 2
    assert done.err.startswith("discovery: ")
    done = run_import("--dry-run", "--discovery", "renew", path=str(path))
    assert done.code == 0, done.err
    assert "Members find each other by discovery_public at" in done.out
    assert "Cluster ID (computed once its token exists)" in done.out


def test_invalid_or_missing_file_is_bad_input(run_import, tmp_path):
    path = tmp_path / "x.yml"
    path.write_text("hello")
    done = run_import(path=str(path))
    assert done.code == 2
    assert done.err.startswith("compose: ")
    done = run_import(path=str(tmp_path / "gone"))
    assert done.err.startswith("file: ")


def test_overlong_path_is_a_field_error(run_import, tmp_path):
    done = run_import(path=str(tmp_path / ("x" * 300) / "compose.yml"))
    assert (done.code, done.err[:6]) == (2, "file: ")


def test_service_selects_one_of_several_clusters(manage, docker, tmp_path):
    one = "{image: 'quay.io/coreos/etcd:v3.6.17'}"
    compose = f"services: {{a: {one}, b: {one}}}"
    (tmp_path / "two.yml").write_text(compose)
    command = ("import_cluster", str(tmp_path / "two.yml"), "--name=x", "--dry-run")
    assert "2 separate clusters: a; b." in manage(*command).err
    chosen = manage(*command, "--service=b", "--json").json()
    assert chosen["request"]["member_names"] == ["b"]
