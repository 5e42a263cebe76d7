"""What stacks of both kinds share: their saved state, their owner, and the control that faults act through."""
