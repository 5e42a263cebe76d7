"""Helm itself installs and upgrades the releases on sim's cluster. sim's adaptations reach it as a post-renderer."""
