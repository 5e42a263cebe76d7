"""The last check: everything bad that sim has seen is explained, or else it is a finding."""
