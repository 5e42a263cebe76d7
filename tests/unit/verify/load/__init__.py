"""Load through the applications, growth, and cut connections."""
