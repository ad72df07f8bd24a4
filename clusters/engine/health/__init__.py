"""Health checks of clusters, hosts and discovery stores."""
