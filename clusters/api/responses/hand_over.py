"""The response serializer for the preview of a hand-over."""

from rest_framework import serializers

from clusters.api.responses.base import Answer


class HandOverAnswer(Answer):
    """What ends and what stays when a managed cluster is disconnected."""

    name = serializers.CharField()
    generation = serializers.IntegerField()
    endpoints = serializers.ListField(child=serializers.CharField())
    certificates_expire_at = serializers.DateTimeField(
        allow_null=True, help_text="When the first member's certificate expires."
    )
    notes = serializers.ListField(child=serializers.CharField())
    warnings = serializers.DictField(
        child=serializers.CharField(),
        help_text="The texts by code. The request needs each code in `accept`.",
    )
