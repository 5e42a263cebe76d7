"""What people read: the terminal's summary, the page, JUnit and the checklist."""
