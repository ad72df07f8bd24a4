"""Read what the panel knows about external clusters."""
