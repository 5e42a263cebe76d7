"""The parts of a plan that all kinds of server share: accounts, policies and replicas."""
