"""Start, control and advance rollouts."""
