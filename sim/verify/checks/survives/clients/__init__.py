"""Step 5: how programs cope when what they depend on fails."""
