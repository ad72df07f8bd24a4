"""Log diagnosis on synthetic lines; see also test_diagnosis_of_real_logs."""

import json

import pytest

from clusters.core.health.diagnosis import (
    ALL_CAUSES,
    explain_log,
    explain_logs,
    select_evidence,
    without_stacks,
)

pytestmark = pytest.mark.quick


def line(level="fatal", **fields):
    return json.dumps({"level": level, "ts": "2026-11-22T18:00:00Z", **fields})


@pytest.mark.parametrize(
    ("error", "code"),
    [
        ("failed to join discovery cluster (discovery: found duplicate id)", "id"),
        ("failed to join discovery cluster (discovery: found duplicate name)", "name"),
        ("… (100: Key not found (/_etcd/registry/tok) [3])", "discovery_token_unknown"),
        ("… (discovery: size key not found)", "discovery_token_unknown"),
        ("… (discovery: size key is bad)", "discovery_size_invalid"),
        ("… (discovery: bad discovery endpoint)", "discovery_not_a_service"),
        ("… (discovery: cluster is full)", "discovery_full"),
        ("v2 proxy is deprecated, and --discovery-fallback can't be", "proxy_gone"),
        (
            "invalid datadir; both member and proxy directories exist",
            "proxy_and_member",
        ),
        (
            'cannot find local etcd member "n3" in SRV records',
            "srv_without_this_member",
        ),
        ("error querying DNS SRV records for _etcd-server-ssl", "srv_not_found"),
        (
            "member 8e9e05c52164694d has already been bootstrapped",
            "already_bootstrapped",
        ),
        (
            "error validating peerURLs {…}: member count is unequal",
            "cluster_lists_others",
        ),
        (
            "PeerURLs: no match found for existing member (1, [u])",
            "cluster_lists_others",
        ),
        (
            "the member has been permanently removed from the cluster",
            "member_was_removed",
        ),
        ("detected disallowed custom content in v2store", "v2_content_left"),
        ('detected disallowed v2 WAL for stage {"method": "PUT"}', "v2_content_left"),
        ('detected disallowed v2 WAL for stage {"method": "QGET"}', "v2_requests_left"),
        ("membership: too many learner members in cluster", "too_many_learners"),
        ("invalid downgrade; server version is lower", "version_too_old"),
        ('version "3.7.0" is not supported', "version_too_old"),
        ("write /d/wal/1.wal: no space left on device", "disk_full"),
        ("etcdserver: mvcc: database space exceeded", "database_full"),
        ("x509: certificate is not valid for any names", "certificate_invalid"),
        ("remote error: tls: bad certificate", "certificate_invalid"),
        ("open /d/member: read-only file system", "data_read_only"),
    ],
)
def test_error_in_the_last_lines_gives_the_cause(error, code):
    misleading = line(msg="do not reuse discovery token; generate a new one")
    last = line(msg="discovery failed", error=error)
    found = explain_log([line("info", msg="starting"), last, misleading])
    assert found is not None
    assert code in found.code
    assert found.line == last


@pytest.mark.parametrize(
    "words",
    [
        "pkg/flags: unrecognized environment variable ETCD_NO_SUCH_THING=1",
        line(
            "warn", msg="unrecognized environment variable", name="ETCD_NO_SUCH_THING=1"
        ),
    ],
)
def test_a_variable_that_is_ignored_is_named(words):
    found = explain_log([words, line("info", msg="ready")])
    assert found.code == "variable_unknown"
    assert "ETCD_NO_SUCH_THING" in str(found.cause)


def test_unrecognized_lines_have_no_diagnosis():
    assert explain_log([]) is None
    assert explain_log(["", "   "]) is None
    assert explain_log([line("info", msg="ready to serve client requests")]) is None
    assert explain_log(["{broken json", '{"no": "msg"}', "[1, 2]", "null"]) is None


def test_errors_from_an_earlier_run_are_ignored():
    old = line(error="listen tcp 127.0.0.1:1: bind: address already in use", msg="x")
    start = line("info", msg="Running: ", args=["etcd", "--name=found duplicate id"])
    assert explain_log([old, start, line("info", msg="ready")]) is None
    new = line(error='couldn\'t find local name "b" in the …', msg="discovery failed")
    assert explain_log([old, start, new]).code == "name_not_in_initial_cluster"


def test_last_fatal_line_wins_over_earlier_ones_and_warnings():
    warning = line(
        "warn", msg="dial tcp", error="dial tcp 127.0.0.1:1: connect: cluster"
    )
    first = line(error="x has duplicate url", msg="failed")
    last = line(error="no space left on device", msg="failed")
    assert explain_log([warning, first, last]).code == "disk_full"


def test_docker_timestamp_prefix_is_ignored():
    stamped = "2026-11-22T18:00:00Z " + line(msg="m", error="x has duplicate url")
    assert explain_log([stamped]).code == "duplicate_peer_url"


def test_a_panic_in_plain_text_is_read_too():
    found = explain_log(
        ["panic: tocommit(12) is out of range [lastIndex(3)]", "goroutine 1"]
    )
    assert found.code == "data_damaged"


def test_registered_members_are_counted():
    waiting = line(
        "info",
        msg="found peers from discovery server; waiting for more",
        **{"found-peers": 1, "needed-peers": 2},
    )
    assert str(explain_log([waiting]).cause).startswith("Registered members: 1; 2 more")


def test_every_cause_has_a_code_message_and_advice():
    for cause in ALL_CAUSES:
        assert cause.code.replace("_", "").isalnum()
        assert str(cause.text).endswith(".")
        assert str(cause.advice).endswith(".")
    codes = [cause.code for cause in ALL_CAUSES]
    repeated = {code for code in codes if codes.count(code) > 1}
    assert repeated == {"discovery_waiting"}


def test_message_parameters_round_trip_through_json():
    found = explain_log(
        [line(msg="m", error="listen tcp [::1]:1: bind: address already in use")]
    )
    stored = type(found.cause).from_json(found.cause.as_json())
    assert str(stored) == "Another program is listening on [::1]:1."


def test_panic_stack_is_diagnosed_but_not_shown():
    log = [
        line("info", msg="starting an etcd server"),
        "panic: runtime error: invalid memory address or nil pointer dereference",
        "[signal SIGSEGV: segmentation violation code=0x1 addr=0x0 pc=0xd55457]",
        "",
        "goroutine 1 [running]:",
        "go.etcd.io/etcd/server/v3/etcdserver.startNode({{0x7ffdd7a82e8f, 0x1}, ...)",
        "\tgo.etcd.io/etcd/server/v3@v3.5.36/etcdserver/raft.go:487 +0x77",
    ]
    assert without_stacks(log) == tuple(log[:3])
    assert explain_log(log).code == "discovery_size_invalid"
    assert explain_log(log).line == log[2]
    again = line("info", msg="starting an etcd server")
    assert without_stacks([*log, again]) == (*log[:3], again)


def test_harmless_warning_counts_only_if_fatal():
    error = "error querying DNS SRV records for _etcd-server-ssl lookup …"
    warned = line("warn", msg="failed to resolve during SRV discovery", error=error)
    assert explain_log([warned]) is None
    assert explain_log([warned, line(msg="x", error=error)]).code == "srv_not_found"


def grpc_dial_error(words, address="h:1"):
    return (
        "2026/11/22 21:46:09 WARNING: [core] [Channel #1] grpc: "
        "addrConn.createTransport failed to connect to"
        f' {{Addr: "{address}"}}. Err: {words}'
    )


def test_grpc_retries_are_not_the_exit_cause():
    tried = grpc_dial_error("x509: bad")
    ended = line(msg="discovery failed", error="discovery: cluster is full")
    assert explain_log([ended, tried]).code == "discovery_full"
    assert explain_log([tried]).code == "discovery_certificate_refused"


def test_last_attempt_per_address_wins():
    """A store that dies mid-dial resets the connection, then refuses new ones."""
    reset = grpc_dial_error("error reading server preface: connection reset by peer")
    refused = grpc_dial_error("dial tcp: connect: connection refused")
    assert explain_log([reset]).code == "discovery_wants_tls"
    assert explain_log([reset, refused]).code == "discovery_unreachable"
    assert explain_log([refused, reset]).code == "discovery_wants_tls"
    elsewhere = grpc_dial_error("dial tcp: connect: connection refused", "h:2")
    assert explain_log([reset, elsewhere]).code == "discovery_wants_tls"


def test_reset_is_recognized_in_the_older_client_format():
    ends = "read tcp 127.0.0.1:50000->127.0.0.1:2379: read: "
    reset = f"error reading server preface: {ends}connection reset by peer"
    assert explain_log([grpc_dial_error(reset)]).code == "discovery_wants_tls"


def timeout_exit_lines(token):
    error = "failed to join discovery cluster (context deadline exceeded)"
    fields = {"discovery-token": token, "error": error}
    return [
        line("error", msg="bootstrap failed", error=error),
        line("warn", msg="discovery token was already used", **fields),
    ]


def test_registration_timeout_means_discovery_broke_off():
    found = explain_log(timeout_exit_lines("http://s/v2/keys/t"))
    assert found.code == "discovery_broke_off"
    assert "context deadline exceeded" in str(found.cause)


@pytest.mark.parametrize("token", ["", "t"])
def test_auth_timeout_is_explained_by_the_dial_error(token):
    ended = timeout_exit_lines(token)
    assert explain_log([grpc_dial_error("x509: bad"), *ended]).code == (
        "discovery_certificate_refused"
    )
    refused = grpc_dial_error("dial tcp: connect: connection refused")
    assert explain_log([refused, *ended]).code == "discovery_unreachable"


def test_exited_member_explains_the_cluster_failure():
    waits = line("warn", msg="retry connecting to discovery service", url="http://s")
    ended = line(msg="discovery failed", error="discovery: cluster is full")
    assert explain_logs([[waits], [ended], []]).code == "discovery_full"
    assert explain_logs([[], [waits]]).code == "discovery_unreachable"
    assert explain_logs([[], []]) is None


def test_evidence_has_the_last_lines_and_the_cause_line():
    first = line(msg="discovery failed", error="discovery: cluster is full")
    later = [line("info", msg=f"closing {number}") for number in range(60)]
    shown = select_evidence([first, *later], explain_log([first, *later]))
    assert shown == (first, *later[-40:])
    assert select_evidence([*later, first], explain_log([first])) == (
        *later[-39:],
        first,
    )
    assert select_evidence(later, None) == tuple(later[-40:])


def test_a_rejected_client_does_not_hide_why_a_member_is_blocked():
    blocked = line("warn", msg="prober detected unhealthy status")
    error = "x509: certificate signed by unknown authority"
    client, peer = (
        line("warn", msg=f"rejected connection on {port} endpoint", error=error)
        for port in ("client", "peer")
    )
    assert explain_log([blocked, client]).code == "peers_unreachable"
    assert explain_log([blocked, peer]).code == "peer_authority_unknown"
    assert explain_log([client]).code == "client_certificate_refused"


def test_the_gateway_is_not_mistaken_for_a_discovery_client():
    dial = (
        'WARNING: [core] grpc: addrConn.createTransport failed to connect to {Addr: "'
        '127.0.0.1:2379"}. Err: remote error: tls: expired certificate'
    )
    assert explain_log([dial]).code == "discovery_certificate_refused"
    assert explain_log([line("info", msg="serving client traffic"), dial]) is None


def test_a_wal_that_needs_space_for_its_repair_is_not_damaged():
    full = line(
        "error",
        msg="failed to preallocate space when creating a new WAL",
        error="no space left on device",
    )
    torn = line(
        msg="failed to repair WAL",
        error="unexpected EOF: [wal] max entry size limit exceeded when decoding",
    )
    assert explain_log([full, torn]).code == "disk_full"
    assert explain_log([torn]).code == "data_damaged"
