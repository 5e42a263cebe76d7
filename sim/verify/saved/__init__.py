"""What a verification keeps in its report folder, and judging it again from there."""
