"""One live page for a stack: its servers, queues, alerts and boards, and buttons for what the command line does."""
