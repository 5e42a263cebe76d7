"""One scenario for each statement of sections 5 to 9 that can be verified on a running server, by kind of server."""
