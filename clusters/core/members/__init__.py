"""Types and rules for member changes, and the declared cluster actions."""
