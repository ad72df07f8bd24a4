"""Response serializers, most of them derived from the dataclasses that they render.

A field added to such a dataclass becomes part of the API unless it is excluded. A test
lists the published fields, so that this is a decision.
"""
