"""A real Kubernetes control plane whose nodes run pods as the rig's own containers; see ``sim docs kubernetes``."""
