"""From manifests to running pods: images, adaptations to a test cluster, and the allow-list of ``--deploy``."""
