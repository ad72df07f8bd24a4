"""The launcher: one command that starts and supervises all panel processes.

The parent lives as long as the panel and only waits, so nothing here imports Django,
except `prepare`, which runs in its own process.
"""
