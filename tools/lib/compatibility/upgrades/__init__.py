"""Upgrades that take several steps: how a release writes a fixture, and what a later program must find in it."""
