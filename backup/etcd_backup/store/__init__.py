"""The client of an S3-compatible store."""
