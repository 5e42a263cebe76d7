"""A stack of the user's own manifests: what step 3 starts, behind the interface of the documented platform's stacks."""
