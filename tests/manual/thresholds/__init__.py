"""The thresholds in the reference, written from the constants that sim works with."""
