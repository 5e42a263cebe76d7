"""Step 5: what the drills did to servers and their data."""
