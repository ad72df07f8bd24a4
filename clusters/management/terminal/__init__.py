"""The user's side of a command: input, files, environment and waiting.

Only `remote` uses Django, because the remote client imports the other modules.
"""
