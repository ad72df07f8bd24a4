"""The test runner: suite definitions, their execution and the overall result."""
