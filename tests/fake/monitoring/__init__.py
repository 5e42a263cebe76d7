"""The scenarios about alerts, boards, logs and traces in memory."""
