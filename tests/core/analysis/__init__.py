"""Tests of the analysis of what fills and loads a cluster."""
