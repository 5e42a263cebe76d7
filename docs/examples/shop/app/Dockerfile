# sim sets this argument to its own Debian image, which it can make without a container registry.
ARG SIM_DEBIAN_IMAGE=debian:trixie-slim
FROM ${SIM_DEBIAN_IMAGE}
RUN apt-get update -q \
 && apt-get install -y -q --no-install-recommends \
    gunicorn python3-cryptography python3-flask python3-pika python3-pymysql python3-redis \
 && rm -rf /var/lib/apt/lists/*

WORKDIR /srv
COPY orders.py shipping.py ./
RUN chmod a+r orders.py shipping.py
# nobody, by number: Kubernetes can then tell that it is not root.
USER 65534
EXPOSE 8000
CMD ["gunicorn", "--bind", ":8000", "--threads", "8", "orders:app"]
