"""What follows a detector: its events, its members, and the verdicts of its cluster."""
