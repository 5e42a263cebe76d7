"""The settings of Django's deployment checklist, behind an Ingress. The build runs its check."""  # noqa: INP001

import os

from office.settings import *  # noqa: F403 - Django's way to extend settings

SECRET_KEY = os.environ["SECRET_KEY"]
DEBUG = False
ALLOWED_HOSTS = ["office.example.org"]
SECURE_PROXY_SSL_HEADER = ("HTTP_X_FORWARDED_PROTO", "https")
SECURE_SSL_REDIRECT = SESSION_COOKIE_SECURE = CSRF_COOKIE_SECURE = True
SECURE_HSTS_INCLUDE_SUBDOMAINS = SECURE_HSTS_PRELOAD = True
SECURE_HSTS_SECONDS = 3600
DATABASES = {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "/data/office.sqlite3"}}
