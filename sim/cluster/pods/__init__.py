"""The pods of a plan on a cluster: finds them, reads their state and logs, and signals their containers."""
