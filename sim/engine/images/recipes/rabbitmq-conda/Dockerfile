# RabbitMQ and Erlang from conda-forge. OpenSSL and the C++ runtime are those of the base.
ARG BASE
FROM ${BASE}
ADD prefix.tar /opt/rabbitmq/
# A node reads every plugin it finds, enabled or not, before it boots: those that the document does not ask for are put
# aside, which is a quarter of a node's start-up.
# The last release of 3.12, which the documented tag names, has the setting default_queue_type. conda-forge ends one
# release before it, which would refuse to boot: there the setting is accepted and has no effect.
RUN groupadd -r -g 999 rabbitmq && useradd -r -u 999 -g rabbitmq -d /var/lib/rabbitmq -s /usr/sbin/nologin rabbitmq \
 && install -d -o rabbitmq -g rabbitmq -m 755 /var/lib/rabbitmq /var/lib/rabbitmq/mnesia /var/log/rabbitmq /etc/rabbitmq \
 && cd /opt/rabbitmq/lib/rabbitmq && sed -i 's/^SYS_PREFIX=.*/SYS_PREFIX=/' sbin/rabbitmq-defaults \
 && ln -s lib/rabbitmq/sbin lib/rabbitmq/plugins /opt/rabbitmq/ \
 && mkdir plugins-aside && cd plugins \
 && mv rabbitmq_mqtt* rabbitmq_web_mqtt* rabbitmq_stomp* rabbitmq_web_stomp* rabbitmq_stream-* \
    rabbitmq_stream_management* rabbitmq_auth_backend_* rabbitmq_auth_mechanism_* rabbitmq_peer_discovery_aws* \
    rabbitmq_peer_discovery_consul* rabbitmq_peer_discovery_etcd* rabbitmq_jms* rabbitmq_trust* rabbitmq_tracing* \
    rabbitmq_top* rabbitmq_sharding* rabbitmq_random* rabbitmq_recent* rabbitmq_event* rabbitmq_consistent* \
    rabbitmq_aws* rabbitmq_amqp1* ../plugins-aside/ \
 && schema=$(echo rabbit-*/priv/schema/rabbit.schema) \
 && { grep -q '^{mapping, "default_queue_type"' "$schema" \
    || echo '{mapping, "default_queue_type", "rabbit.ignored_queue_type", [{datatype, atom}]}.' >> "$schema"; }
ENV PATH=/opt/rabbitmq/lib/rabbitmq/sbin:/opt/rabbitmq/lib/erlang/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    HOME=/var/lib/rabbitmq LANG=C.UTF-8
USER rabbitmq
WORKDIR /var/lib/rabbitmq
EXPOSE 4369 5672 15672 15692 25672
CMD ["rabbitmq-server"]
