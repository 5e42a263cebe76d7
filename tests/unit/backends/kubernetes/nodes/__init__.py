"""The nodes' files, images and registry."""
