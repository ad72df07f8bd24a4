"""Find the conditions of the alert rules in stored data, in few queries."""
