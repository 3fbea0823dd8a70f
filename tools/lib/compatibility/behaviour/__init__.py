"""Scenes of what programs depend on: which events a subscriber gets and when, and which jobs run."""
