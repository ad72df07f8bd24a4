"""The audit log's pages, and the recording of logins and refused requests."""
