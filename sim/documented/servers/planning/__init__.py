"""The plan of a whole stack, put together from what each kind of server plans for itself."""
