"""Provides a container image for each component and states how close it is to the documented one.

Read ``lock.yaml`` (the required images), ``candidate.py`` (the ways to get each), ``resolution.py`` (their order) and
``ensure.py`` (pulling and building); then ``golden.py`` for initialised data directories, ``custom.py`` for real
services' images in place of stand-ins, ``official.py`` for what manifests expect of an image, and
``archive.py`` for machines without network access.

Plans and reports import only :mod:`sim.topology.resolved_image`.
"""
