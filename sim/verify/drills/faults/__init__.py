"""One file for each drill, and what several of them share to inject a fault."""
