"""What an unchanged program of a framework expects. A topology's own fields take precedence over all of it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Framework:
    """Values may refer to the variables that sim gives. ``key_variable`` gets a secret of the program's own."""

    http_port: int
    readiness_path: str
    migration: tuple[str, ...]
    key_variable: str
    variables: Mapping[str, str]
    with_database: Mapping[str, str]
    with_cache: Mapping[str, str]
    without_cache: Mapping[str, str]
    with_bucket: Mapping[str, str]


FRAMEWORKS: Mapping[str, Framework] = {
    # No APP_ENV: an exported value would take precedence over phpunit.xml's "testing". Laravel 11 renamed CACHE_DRIVER.
    "laravel": Framework(
        http_port=8000,
        readiness_path="/up",
        migration=("php", "artisan", "migrate", "--force"),
        key_variable="APP_KEY",  # 32 characters are a valid key for its default cipher
        variables={
            "APP_NAME": "${SERVICE_NAME}",
            "LOG_CHANNEL": "stderr",
            "SERVER_HOST": "0.0.0.0",  # noqa: S104 - for `artisan serve`, inside the container
            "SERVER_PORT": "${HTTP_PORT}",
        },
        with_database={"DB_CONNECTION": "mysql"},
        with_cache={"CACHE_STORE": "redis", "CACHE_DRIVER": "redis", "SESSION_DRIVER": "redis", "REDIS_CACHE_DB": "0"},
        without_cache={"CACHE_STORE": "file", "CACHE_DRIVER": "file", "SESSION_DRIVER": "file"},
        with_bucket={
            "FILESYSTEM_DISK": "s3",
            "AWS_ENDPOINT": "${AWS_ENDPOINT_URL}",
            "AWS_USE_PATH_STYLE_ENDPOINT": "true",
            "AWS_URL": "${AWS_URL}/${AWS_BUCKET}",
        },
    ),
}
