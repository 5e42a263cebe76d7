"""Drafts a journey from an application's OpenAPI document or HTML forms. Only ``fetching`` sends anything: GETs."""
