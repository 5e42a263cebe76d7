"""The results of ``sim verify``, and the pure checks that give them."""
