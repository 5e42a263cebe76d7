"""The container engine: its client, images and builds, its host, the tunnel to it, and the doctor's checks."""
