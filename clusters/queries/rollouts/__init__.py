"""Plan and show rollouts: sequences of operations on several clusters."""
