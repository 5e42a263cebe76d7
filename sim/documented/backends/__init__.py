"""The interface to every place where the documented platform can run, and the table of them."""
