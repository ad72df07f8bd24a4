"""Tests of the text form of keys and the formats of values."""
