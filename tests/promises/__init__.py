"""Backward compatibility with the clients and stored data of earlier releases."""
