"""The report of ``sim verify``, in each of its formats."""
