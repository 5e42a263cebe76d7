"""The drill ``upgrade``: what became of data, accounts, workloads and Services when the new side replaced the old."""
