"""Scrape members' metrics and store them."""
