"""Tests, benchmarks and soaks. Each entry point imports this before anything else."""

from tests.isolation import isolate

isolate()
