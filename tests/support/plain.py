"""The fields of a create request for tests that talk plain HTTP to etcd.

Such a cluster also starts no defragmentation of its own during the test.
"""

PLAIN = {"tls": False, "auto_defragment": False}
