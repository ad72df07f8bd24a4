"""Read alerts, their rules and silences."""
