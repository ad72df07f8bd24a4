"""Responses of the remote command line."""

from rest_framework.serializers import CharField, IntegerField, Serializer


class CommandLineAnswer(Serializer):
    """What a client checks when it logs in."""

    protocol = IntegerField(help_text="The newest version of the events.")
    user = CharField(help_text="The token's user.")
