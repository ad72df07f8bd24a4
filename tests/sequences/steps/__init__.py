"""Step functions for the rows of tests/sequences/table.py: `step(world, argument)`."""
