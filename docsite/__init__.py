"""Builds a web site from docs/."""
