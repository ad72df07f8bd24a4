"""Read notification channels, their deliveries and the heartbeat."""
