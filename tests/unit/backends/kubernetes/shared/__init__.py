"""A cluster of the user's: consent, the gate and the Lease."""
