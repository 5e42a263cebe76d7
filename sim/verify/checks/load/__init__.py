"""Step 6: how much the applications carry, whether they survive more, and what grows."""
