"""The charts that only the documented platform's reports have."""
