"""The SVG charts that only the page of ``sim verify`` has."""
