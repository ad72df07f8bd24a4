"""Pages for notification channels and the heartbeat. All require the Admin role."""
