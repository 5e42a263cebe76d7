"""Step 5: what became of the writes that the journeys sent through the application."""
