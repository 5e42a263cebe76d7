"""The bare programs that sim's own are compared with."""
