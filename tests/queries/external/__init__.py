"""Tests of the queries about external clusters."""
