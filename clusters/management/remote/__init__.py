"""Run a command in the web process for a remote or a local client."""
