"""Tests of the page of a migration."""
