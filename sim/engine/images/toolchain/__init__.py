"""The compilers and package sources with which images are built locally."""
