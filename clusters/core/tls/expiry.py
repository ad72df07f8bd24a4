"""How long before a certificate expires the panel warns.

Pages and the check-up use these. They are also the defaults of the alert.
"""

NOTICE_DAYS = 30
# A new CA needs new certificates for every client, which can take weeks.
CA_NOTICE_FACTOR = 3
CA_NOTICE_DAYS = CA_NOTICE_FACTOR * NOTICE_DAYS
CRITICAL_DAYS = 7
