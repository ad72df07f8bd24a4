"""An option gets the same result and reason from every interface."""

import io
import json

import pytest
from django.core.management import CommandError
from rest_framework.exceptions import ValidationError

from clusters.api.fields import OptionsField
from clusters.api.parsers import JsonParser
from clusters.core.compose.importer import read_compose
from clusters.core.etcd.cipher_suites import REQUIRED, STRONG, TLS13
from clusters.core.etcd.default_options import COMPACTION
from clusters.core.etcd.fixed_flags import FIXED
from clusters.core.etcd.flag_releases import as_flag
from clusters.core.etcd.other_flags import REFUSED
from clusters.management.arguments import rewrite_etcd_flags
from clusters.models import Cluster, Operation
from tests.management.test_values import api, shop, visitor

__all__ = ["api", "shop", "visitor"]

FIELD = "options.other"


@pytest.fixture
def run(manage):
    def run_line(*words):
        creates = words[0] == "create_cluster"
        try:
            done = manage(
                *rewrite_etcd_flags(["etcdpanel", *words], creates=creates)[1:]
            )
        except CommandError as error:
            return str(error)
        return done.out + done.err

    return run_line


@pytest.fixture
def plan(run, tmp_path):
    def plan_file(**cluster):
        (path := tmp_path / "file").write_text(json.dumps({"clusters": [cluster]}))
        return run("apply", str(path), "--dry-run")

    return plan_file


def compose(**service):
    service["image"] = "quay.io/coreos/etcd:v3.6.17"
    read = read_compose({"services": {"a": service}}, name="b", version="")
    return read.request.options, " ".join(str(n.text) for n in read.not_understood)


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        ({"listen-metrics-urls": "http://127.0.0.1:2381"}, "opens or shares a port"),
        ({"strict-reconfig-check": "false"}, "can lose data"),
        ({"cipher-suites": STRONG[3]}, f"Include {REQUIRED}"),
        ({"cipher-suites": TLS13[0]}, "TLS 1.3 cannot be chosen"),
        ({"auth-token-ttl": "'1'"}, "from 10 to"),
        ({"feature-gates": "AllAlpha=true"}, "Set each gate"),
        ({"max-wals": "1", "max_wals": "2"}, "max_wals is given twice, with different"),
    ],
)
@pytest.mark.usefixtures("shop")
def test_reason_is_the_same_everywhere(run, plan, api, visitor, options, reason):
    flags = [f"--{name}={value}" for name, value in options.items()]
    page = visitor.post("/clusters/shop/options/", {FIELD: "\n".join(flags)})
    for answer in (
        run("create_cluster", "new", *flags),
        run("set_options", "shop", *flags),
        plan(name="new", options=options),
        plan(name="shop", options=options),
        api.post("/clusters/shop/options/", {"options": options}).content.decode(),
        page.root.text,
        compose(command=flags)[1],
    ):
        assert reason in answer
    assert not Operation.objects.exists()


def test_fixed_values_are_accepted_and_not_stored(run, api, docker):
    flags = [f"{as_flag(name)}={value}" for name, value in FIXED.items()]
    run(
        "create_cluster",
        "a",
        "--tls",
        "--client-cert-auth",
        *flags,
        f"--cipher-suites='{REQUIRED}'",
    )
    options = {
        "peer-transport-security": {"client-cert-auth": True, "auto-tls": False},
        "cipher-suites": [REQUIRED, *TLS13],
    }
    api.post("/clusters/", {"name": "b", "tls": True, "options": options})
    stored = Cluster.objects.values_list("options", flat=True)
    assert list(stored) == [COMPACTION | {"cipher_suites": REQUIRED}] * 2


def test_fixed_value_changes_no_existing_cluster(run, plan, shop):
    assert plan(name="shop", options={"auto-tls": False}) == plan(name="shop")
    assert "already has" in run("set_options", "shop", "auto-tls=false")
    run("set_options", "shop", "--auto-tls", "false", "max-wals:", "3")
    assert Operation.objects.get().request["options_then"] == {"max_wals": 3}


def test_client_cert_auth_must_agree_with_tls(run, plan, shop):
    assert "Turn TLS on" in run("create_cluster", "a", "--no-tls", "--client-cert-auth")
    assert "Turn TLS on" in run("set_options", "shop", "--client-cert-auth")
    assert "Turn TLS on" in plan(name="shop", options={"client-cert-auth": True})
    assert "weaken" in run("create_cluster", "a", "--tls", "--client-cert-auth=0")
    assert not Operation.objects.exists()


def test_every_refused_flag_gets_its_reason(run, shop):
    for name in (each for each in REFUSED if not each.startswith("experimental")):
        flag, reason = f"{as_flag(name)}=x", str(REFUSED[name])
        assert reason in run("set_options", "shop", flag)
        assert name == "discovery_token" or reason in run("create_cluster", "a", flag)


@pytest.mark.parametrize(
    "line", ["--bootstrap dns --name 127.0.0.9", "--discovery-token t", "--si 3"]
)
def test_own_flags_and_their_abbreviations_are_kept(line):
    argv = ["etcdpanel", "create_cluster", "a", *line.split()]
    assert rewrite_etcd_flags(argv, creates=True) == argv


def test_name_flag_gives_the_cluster_only_if_no_argument_does():
    argv = ["etcdpanel", "cluster create", "--name=a"]
    assert rewrite_etcd_flags(argv, creates=True) == argv
    argv.insert(2, "shop")
    assert rewrite_etcd_flags(argv, creates=True)[-1] == "--option=name=a"


def test_rest_refuses_a_repeated_json_key():
    body = JsonParser().parse(
        io.BytesIO(b'{"options": {"max_wals": 1, "max_wals": 2}}')
    )
    with pytest.raises(ValidationError, match="max_wals is given twice"):
        OptionsField().run_validation(body["options"])


def test_form_refuses_a_line_that_contradicts_a_field(visitor, shop):
    data = {"name": "a", "size": "3", "options.max_wals": "1", FIELD: "max-wals=2"}
    for path in ("/clusters/new/", "/clusters/shop/options/"):
        assert "given twice" in visitor.post(path, data).root.text
    assert not Operation.objects.exists()


def test_compose_takes_quoted_values_and_reports_repeats():
    given = ['ETCD_ELECTION_TIMEOUT="5000"', "ETCD_UNSAFE_NO_FSYNC=false"]
    assert compose(environment=given) == ({"election_timeout": 5000}, "")
    options, notes = compose(environment=["ETCD_MAX_WALS=1", "ETCD_MAX_WALS=010"])
    assert options == {"max_wals": 8}
    assert "max_wals is given twice" in notes
    gates = ["CompactHashCheck=true,InitialCorruptCheck=true", "CompactHashCheck=false"]
    options, notes = compose(command=[f"--feature-gates={each}" for each in gates])
    assert options == {"compact_hash_check": False, "initial_corrupt_check": True}
    assert "compact_hash_check is given twice" in notes


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        ("# ETCD_MAX_WALS=1", "split a comment"),
        ("#old --max-wals=1", "split a comment"),
        ("ETCD_ELECTION_TIMEOUT=${T} --dry-run", "variable T has no default"),
        ("quota-backend-byte=1 --dry-run", "Did you mean quota_backend_bytes?"),
        ("ETCD_QUOTA_BACKEND_BYTE=1", "Did you mean quota_backend_bytes?"),
    ],
)
def test_refusal_names_its_cause(run, shop, words, reason):
    assert reason in run("set_options", "shop", *words.split())
    assert not Operation.objects.exists()


@pytest.mark.parametrize(
    ("name", "value", "warning"),
    [
        ("auto_compaction_mode", "revision", "but 8 revisions"),
        ("auto_compaction_retention", "0", "Auto-compaction is off"),
    ],
)
@pytest.mark.usefixtures("shop")
def test_change_of_compaction_warns(run, plan, name, value, warning):
    Cluster.objects.update(options={"auto_compaction_retention": "8"})
    assert warning in run("set_options", "shop", f"{name}={value}", "--dry-run")
    assert plan(name="shop", options={name: value}).count(warning) == 1


def test_plan_of_a_create_lists_the_options(run, docker):
    assert "max_wals=3" in run("create_cluster", "a", "--max-wals=3", "--dry-run")


def test_form_names_the_pasted_line_that_is_invalid(visitor, shop):
    data = {"name": "a", "size": "3", FIELD: "ETCD_SNAPSHOT_COUNT=10\nlog-level=x"}
    for path in ("/clusters/new/", "/clusters/shop/options/"):
        text = visitor.post(path, data).root.text
        assert "--snapshot-count: Use a whole number" in text
        assert "--log-level: Choose" in text
    assert not Operation.objects.exists()


def test_import_reads_the_env_file_that_it_is_given(manage, docker, tmp_path):
    service = {"image": "quay.io/coreos/etcd:v3.6.17", "env_file": "./t.env"}
    (file := tmp_path / "c.yml").write_text(json.dumps({"services": {"a": service}}))
    (env := tmp_path / "t.env").write_text("ETCD_MAX_WALS=010")
    words = ("import_cluster", str(file), "--name=b", "--dry-run")
    assert "with --env-file" in manage(*words).out
    assert "--max-wals is 8." in manage(*words, f"--env-file={env}").out
