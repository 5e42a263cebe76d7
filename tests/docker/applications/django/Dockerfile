ARG SIM_DEBIAN_IMAGE=debian:trixie-slim
FROM ${SIM_DEBIAN_IMAGE}
RUN apt-get update -q \
 && apt-get install -y -q --no-install-recommends gunicorn python3-django \
 && rm -rf /var/lib/apt/lists/*
WORKDIR /srv
RUN django-admin startproject office .
COPY production.py office/
RUN chmod -R a+rX .
ENV DJANGO_SETTINGS_MODULE=office.production
RUN SECRET_KEY="$(head -c 60 /dev/urandom | base64)" python3 manage.py check --deploy --fail-level WARNING
USER 65534
