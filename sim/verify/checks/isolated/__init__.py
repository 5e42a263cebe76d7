"""Step 4: connections, host names and buckets."""
