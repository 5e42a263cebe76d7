"""The files of a stack's pods that are on no persistent volume, and which of them a developer would miss."""
