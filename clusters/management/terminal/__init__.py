"""The user's side of a command: input, files, environment and waiting.

The remote client imports this package, so it uses only the standard library.
"""
