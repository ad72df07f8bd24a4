"""Soak test: normal work on a real panel while its processes are killed at random.

`make soak-panel`: simulated users submit requests (users.py), a fault injector kills
processes (fault_injector.py), and rules check afterward that nothing was lost,
duplicated or left over (rules.py).
"""
