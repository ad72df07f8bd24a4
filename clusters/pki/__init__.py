"""X.509 keys, certificates and revocation lists, as PEM texts.

`cryptography.x509` is slow to import, so modules that every process loads import this
package where they use it.
"""
