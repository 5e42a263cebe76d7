"""Isolation: which access is allowed and which is not, as documented and as observed.

A new case of NetworkPolicy semantics is manifests in ``cases/``, and a row in ``policy_test_cases.py``: the assertion,
its source, the steps in which the policies are applied, and some edges of each step stated by hand. All edges are
probed, and the oracle expects the rest.
"""
