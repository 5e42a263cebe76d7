# Debian's wrapper wants root and writes its output to files; upstream's own scripts, first in PATH here, run the server
# in the foreground as its own user.
# A node reads every plugin it finds, enabled or not, before it boots: those the document does not ask for are left out,
# which is a quarter of a node's start-up.
ARG BASE
FROM ${BASE}
RUN apt-get update -q && apt-get install -y -q rabbitmq-server \
 && rm -rf /var/lib/apt/lists/* /etc/rabbitmq/rabbitmq-env.conf \
 && cd /usr/lib/rabbitmq/lib/rabbitmq_server-*/plugins \
 && rm -rf rabbitmq_mqtt* rabbitmq_web_mqtt* rabbitmq_stomp* rabbitmq_web_stomp* rabbitmq_stream-* \
    rabbitmq_stream_management* rabbitmq_auth_backend_* rabbitmq_auth_mechanism_* rabbitmq_peer_discovery_aws* \
    rabbitmq_peer_discovery_consul* rabbitmq_peer_discovery_etcd* rabbitmq_jms* rabbitmq_trust* rabbitmq_tracing* \
    rabbitmq_top* rabbitmq_sharding* rabbitmq_random* rabbitmq_recent* rabbitmq_event* rabbitmq_consistent* \
    rabbitmq_aws* rabbitmq_amqp1* \
 && install -d -o rabbitmq -g rabbitmq -m 755 /var/lib/rabbitmq /var/lib/rabbitmq/mnesia /var/log/rabbitmq /etc/rabbitmq
ENV PATH=/usr/lib/rabbitmq/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    HOME=/var/lib/rabbitmq LANG=C.UTF-8
USER rabbitmq
WORKDIR /var/lib/rabbitmq
EXPOSE 4369 5672 15672 15692 25672
CMD ["rabbitmq-server"]
