"""When deletes of single keys are shown as one delete, made by a loop.

That is a guess. Shorter runs are listed one by one, and so are deletes with a pause.
"""

# Other clients' revisions between two deletes of a loop
MAX_GAP = 20
MAX_PAUSE_SECONDS = 2.0
MIN_LOOP_KEYS = 11
