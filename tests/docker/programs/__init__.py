"""Small applications that the tests deploy, with their manifests."""

from pathlib import Path


def source_of(file_name: str) -> str:
    return Path(__file__).with_name(file_name).read_text()
