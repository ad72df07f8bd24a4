"""Alert rules, and when their alerts fire, repeat and resolve."""
