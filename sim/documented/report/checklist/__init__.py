"""The document's go-live checklists, with each item checked against evidence."""
