"""The running workloads as the steps see them, and the recorder that writes what they observe."""
