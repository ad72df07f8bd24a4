"""Warnings about snapshot storage that are shown on a cluster."""

from clusters.core.text import say

FULL = "snapshots_full"
CAPPED = "snapshots_capped"
SHORTENED = "restore_window_shortened"
SUSPENDED = "retention_suspended"
CLOCK_JUMPED = "clock_jumped"

# Label, description and advice for each code.
MESSAGES = {
    FULL: (
        say("snapshot cap reached"),
        say("The snapshot disk cap is reached: new snapshots are refused."),
        say("Delete snapshots, or raise ETCDPANEL_SNAPSHOTS_GB."),
    ),
    CAPPED: (
        say("snapshots deleted early"),
        say(
            "In the last 24 hours, the disk cap deleted scheduled snapshots that the "
            "retention rule would have kept."
        ),
        say("Delete snapshots, or raise ETCDPANEL_SNAPSHOTS_GB."),
    ),
    SHORTENED: (
        say("restore window shortened"),
        say(
            "In the last 24 hours, the disk cap deleted changes that the restore "
            "window would have kept."
        ),
        say("Delete snapshots, or raise ETCDPANEL_SNAPSHOTS_GB."),
    ),
    SUSPENDED: (
        say("retention suspended"),
        say(
            "Retention is suspended: the panel's database is older than the last "
            "change of this cluster's snapshot schedule."
        ),
        say("Check the snapshot schedule and save it again."),
    ),
    CLOCK_JUMPED: (
        say("clock jumped"),
        say(
            "The panel's clock has jumped, or the panel was off for over an hour. "
            "Nothing is deleted for its age until the panel has run for a day."
        ),
        say("Check the time on the machines that run the panel."),
    ),
}
