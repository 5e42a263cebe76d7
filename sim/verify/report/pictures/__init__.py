"""What the pictures of the page show, as plain data: only names and numbers, so nothing in it needs redacting."""
