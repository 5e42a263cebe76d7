"""Charts and tables, drawn as SVG and HTML."""
