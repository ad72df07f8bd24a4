"""Send notifications: signed webhooks, and other services through Apprise."""
