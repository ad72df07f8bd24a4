"""Change notification channels, and enqueue deliveries."""
