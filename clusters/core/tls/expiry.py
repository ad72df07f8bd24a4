"""How long before a certificate expires the panel warns.

Pages and the check-up use these. They are also the defaults of the alert.
"""

NOTICE_DAYS = 30
# A new CA needs new certificates for every client, which can take weeks.
CA_NOTICE_FACTOR = 3
CRITICAL_DAYS = 7
# A member's certificate is renewed when a third of its year is left.
RENEWAL_DAYS = 120
