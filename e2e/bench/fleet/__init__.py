"""Measures one operator process with hundreds of clusters, a real API server, and a program that plays all members."""
