"""sim in a Debian 13 virtual machine; ``nox -s guest`` runs these."""
