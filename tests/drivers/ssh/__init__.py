"""Tests of the SSH transport and of remote Docker engines, on real machines."""
