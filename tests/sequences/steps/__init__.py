"""What each row of tests/sequences/table.py does: `step(world, argument)`."""
