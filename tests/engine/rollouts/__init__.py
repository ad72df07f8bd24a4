"""Tests of rollouts and of automatic maintenance."""
