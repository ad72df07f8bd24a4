"""Test machines with real systemd, sshd and Docker; see tests/testbed/README.md.

The test bed runs this package before any virtual environment exists, so everything that
`__main__` imports uses only the standard library.
"""
