"""Load through the applications: equal batches, a rising rate, and what the containers use meanwhile."""
