"""One run: select scenarios, divide them among stacks, execute them, and hand the results to the report."""
