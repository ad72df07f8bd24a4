"""Tests of the pages for external clusters."""
