"""Real members start with the typed options, whose flags follow their release."""

import psutil
import pytest

from clusters.core.etcd.cipher_suites import REQUIRED
from clusters.core.etcd.default_options import COMPACTION
from tests.scenarios.changes import submit_and_wait
from tests.scenarios.discovery_setup import version

OPTIONS = {
    "cipher_suites": REQUIRED,
    "tls_min_version": "TLS1.2",
    "auth_token_ttl": 600,
    "watch_progress_notify_interval": "5s",
    "initial_corrupt_check": True,
    "corrupt_check_time": "1h",
    "compact_hash_check": True,
    "compaction_batch_limit": 500,
}


def find_flags(name):
    (flags,) = (
        process.info["cmdline"]
        for process in psutil.process_iter(["cmdline"])
        if f"--name={name}" in (process.info["cmdline"] or ())
    )
    return set(flags)


@pytest.mark.parametrize("host", ["local", "docker"])
def test_upgrade_renames_the_flags_of_all_typed_options(discovery_panel, host, name):
    driven, path = discovery_panel.driven, f"/clusters/{name}/"
    wanted = {"size": 1, "tls": True, "version": version("3.5"), "options": OPTIONS}
    body = discovery_panel.body("static", host, name, **wanted)
    body |= {"member_names": [name], "accept": ["other_flag"]}
    submit_and_wait(driven, "POST", "/clusters/", body)
    assert find_flags(name) >= {
        f"--cipher-suites={REQUIRED}",
        "--experimental-compact-hash-check-enabled=true",
        "--experimental-compaction-batch-limit=500",
    }
    change = {"version": version("3.6"), "accept": ["breaks_quorum"], "confirm": name}
    submit_and_wait(driven, "POST", f"{path}upgrade/", change)
    flags = find_flags(name)
    assert flags >= {
        "--feature-gates=CompactHashCheck=true,InitialCorruptCheck=true",
        "--compaction-batch-limit=500",
        "--watch-progress-notify-interval=5s",
    }
    assert not any(flag.startswith("--experimental") for flag in flags)
    driven.started(name)
    cluster = driven.get(path)
    assert (cluster["options"], cluster["drift"]) == (COMPACTION | OPTIONS, [])
