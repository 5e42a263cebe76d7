"""Exercises for the person on call: an unnamed incident on a running stack, which stays until somebody repairs it.

``incident`` reads the files in ``incidents``. ``documented`` and ``manifests`` each make a ``site`` of their kind of
stack, on which ``session`` runs the exercise while ``customers`` order. ``losses`` and ``debrief`` are pure.
"""
