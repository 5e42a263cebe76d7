"""What follows from a topology: its promises, budgets and accounts."""
