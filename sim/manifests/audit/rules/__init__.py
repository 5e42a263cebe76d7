"""The audit's rules. Each module ends with its ``RULES``; ``table`` lists them all."""
