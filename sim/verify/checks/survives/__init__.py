"""Step 5: what the drills did to data, availability and clients."""
