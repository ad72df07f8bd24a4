"""Response serializers, which list every field of the query views by name.

A field added to a view is not exposed automatically; a test compares the two.
"""
