"""Messages that only earlier versions stored, listed to keep their translations."""

from clusters.core.text import say

RETIRED = (
    say(
        "Otherwise save a snapshot of a serving member ({command}) and restore it as "
        "a new cluster."
    ),
    say("In its container, it listens on http://0.0.0.0:{port}, not on {old}."),
    say(
        "TLS is not imported. To create the cluster without TLS, remove the TLS "
        "settings and change https URLs to http."
    ),
    say("Restore that data with its labels. {then}"),
    say(
        "Start {names} first. If that is impossible, save a snapshot ({command}) and "
        "restore it as a new cluster."
    ),
)
