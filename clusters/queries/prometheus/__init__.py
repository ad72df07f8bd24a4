"""What Prometheus reads: the metrics of the panel, and the members to scrape."""
