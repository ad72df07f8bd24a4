"""The Alerts section: current alerts, history, rules and silences."""
