"""The documented Grafana boards (section 9), made from the topology: what each shows, and the files Grafana reads."""
