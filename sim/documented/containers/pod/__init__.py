"""Pods made of plain containers: how they start, stop and restart."""
