"""How many one-line mistakes ``sim verify`` finds, and how many harmless changes it calls errors.

``changes`` makes them and ``sample`` draws them. The ``customer`` decides which are broken, ``verifying`` runs sim on
those that fill the quotas, and ``scoring`` compares the two. ``command`` has these phases in order.
"""
