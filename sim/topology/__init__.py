"""The platform as data: the topology file, the plan's types, network policies, boards and autoscaling."""
