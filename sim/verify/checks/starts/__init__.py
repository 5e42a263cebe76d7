"""Step 3: whether each workload became Ready, and each port of each Service leads to a program."""
