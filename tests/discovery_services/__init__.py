"""Real discovery services and name servers that tests start and stop."""
