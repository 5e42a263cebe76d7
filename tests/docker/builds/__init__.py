"""Images: how they are built, pulled and archived."""
