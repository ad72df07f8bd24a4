"""Rules for what the audit log stores."""
