"""Django's formats by language. The admin site writes its times with them."""

# The no-break space marks a time that the browser converts to its own zone.
DATETIME_FORMAT = "Y-m-d H:i:s\N{NO-BREAK SPACE}e"
