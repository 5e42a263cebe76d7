"""Operators on sim's own cluster: which ones run, and what they create for the manifests' custom resources."""
