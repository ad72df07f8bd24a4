"""The flags of `etcd --help` that have no field: their values, or why they are refused.

The bounds are the panel's. No pattern matches a space, a quote, `$` or `%`.
"""

from clusters.core.etcd.flag_releases import FEATURE_GATES, GATES
from clusters.core.text import say

SWITCHES = """
    debug enable_distributed_tracing enable_grpc_gateway enable_pprof
    fast_lease_keep_alive initial_election_tick_advance lease_checkpoint
    lease_checkpoint_persist priority_request socket_reuse_address
    stop_grpc_service_on_defrag txn_mode_write_with_shared_buffer
"""
NUMBERS = {
    "backend_batch_limit": (0, 1_000_000),
    # Less than etcd's default weakens passwords, and more makes logins time out.
    "bcrypt_cost": (10, 12),
    "bootstrap_defrag_threshold_megabytes": (0, 1024**2),
    "compaction_batch_limit": (10, 1_000_000),
    "distributed_tracing_sampling_rate": (0, 1_000_000),
    "max_concurrent_streams": (100, 2**32 - 1),
    "snapshot_catchup_entries": (100, 10_000_000),
}
# The least, the most, and "0s" if that turns the feature off or means the default.
DURATIONS = {
    "backend_batch_interval": ("1ms", "10s", "0s"),
    "compact_hash_check_time": ("1s", "24h"),
    "compaction_sleep_interval": ("1ms", "10s"),
    "downgrade_check_time": ("1s", "30s"),
    "grpc_keepalive_interval": ("1s", "24h", "0s"),
    "grpc_keepalive_min_time": ("1ms", "24h", "0s"),
    "grpc_keepalive_timeout": ("1s", "1h", "0s"),
    "raft_read_timeout": ("5s", "1h"),
    "raft_write_timeout": ("5s", "1h"),
    "warning_apply_duration": ("1ms", "1h"),
    "warning_unary_request_duration": ("1ms", "1h"),
}
CHOICES = {"backend_bbolt_freelist_type": ("array", "map")}
_HOST = r"[A-Za-z0-9][A-Za-z0-9.-]*"
_ORIGIN = rf"https?://{_HOST}:[0-9]{{1,5}}"  # etcd requires the port
PACKAGE_LEVEL = r"[a-z0-9/]+=(CRITICAL|ERROR|WARNING|NOTICE|INFO|DEBUG|TRACE)"
# A pattern and an example.
TEXTS = {
    "cors": (rf"\*|{_ORIGIN}(,{_ORIGIN})*", "https://app.example.org:8443"),
    "distributed_tracing_address": (rf"{_HOST}:[0-9]{{1,5}}", "localhost:4317"),
    "distributed_tracing_service_name": (r"[A-Za-z0-9][A-Za-z0-9._-]*", "etcd"),
    "log_package_levels": (rf"{PACKAGE_LEVEL}(,{PACKAGE_LEVEL})*", "etcdserver=DEBUG"),
}

_REASONS = (
    (
        say("The panel controls it, to form the cluster and to reach its members."),
        """
        advertise_client_urls client_cert_allowed_hostname discovery
        discovery_dial_timeout discovery_endpoints discovery_fallback
        discovery_keepalive_time discovery_keepalive_timeout discovery_proxy
        discovery_request_timeout discovery_srv discovery_srv_name enable_v2
        host_whitelist initial_advertise_peer_urls initial_cluster initial_cluster_state
        initial_cluster_token name peer_cert_allowed_cn peer_cert_allowed_hostname proxy
        proxy_dial_timeout proxy_failure_wait proxy_read_timeout proxy_refresh_interval
        proxy_write_timeout
        """,
    ),
    (say("The panel reads the members' logs in its own format."), "log_format logger"),
    (
        say("The panel decides where the members' logs go, so that it can show them."),
        "enable_log_rotation log_output log_outputs log_rotation_config_json",
    ),
    (
        say("The panel sets it from the settings of the discovery store."),
        "discovery_insecure_skip_tls_verify discovery_insecure_transport",
    ),
    (
        say("The panel keeps each release's default: other values can lose v2 data."),
        "v2_deprecation",
    ),
    (
        say("It must differ between members, which all have the same options."),
        "distributed_tracing_instance_id",
    ),
    (say("Members lack the privilege to lock their database in RAM."), "memory_mlock"),
    (
        say("It can lose data or the quorum."),
        """
        enable_v2v3 force_new_cluster next_cluster_version_compatible
        strict_reconfig_check unsafe_no_fsync
        """,
    ),
    (
        say("It names or needs a file, and the panel manages the members' files."),
        """
        cert_file client_cert_file client_crl_file client_key_file config_file data_dir
        discovery_cacert discovery_cert discovery_key key_file peer_cert_file
        peer_client_cert_file peer_client_key_file peer_crl_file peer_key_file
        peer_trusted_ca_file trusted_ca_file wal_dir
        """,
    ),
    (
        say("It opens or shares a port, and the panel assigns the members' ports."),
        """
        listen_client_http_urls listen_client_urls listen_metrics_urls listen_peer_urls
        socket_reuse_port
        """,
    ),
    (
        say("It can hold a secret, and every viewer can read the options."),
        "auth_token discovery_password discovery_token discovery_user",
    ),
    (
        say("It can weaken TLS or authentication."),
        """
        auto_tls client_cert_auth peer_auto_tls peer_client_cert_auth
        peer_skip_client_san_verification self_signed_cert_validity tls_max_version
        """,
    ),
    (
        say("Set each gate as an option: {names}.", names=", ".join(GATES)),
        FEATURE_GATES,
    ),
)
REFUSED = {
    prefix + name: reason
    for reason, names in _REASONS
    for name in names.split()
    for prefix in ("", "experimental_")
}
