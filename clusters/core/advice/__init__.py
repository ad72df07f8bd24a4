"""One function per subject that turns facts into findings."""
