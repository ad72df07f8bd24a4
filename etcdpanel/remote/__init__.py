"""The client of the remote command line. It must start quickly and loads no Django."""
