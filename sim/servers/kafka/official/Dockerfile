# Lays a local build out like apache/kafka or, with MAKER=confluent, like confluentinc/cp-kafka in KRaft mode.
ARG BASE
FROM ${BASE}
USER root
ARG MAKER
ARG CONTROLLERS_ADVERTISE
COPY common.sh apache.sh confluent.sh /usr/local/lib/kafka/
# Both have a /bin/sh that knows more than Debian's. Commands may name the entrypoint of Apache's Java image.
RUN ln -sf bash /bin/sh && cd /usr/local/lib/kafka && chmod 755 *.sh \
 && if [ -n "${CONTROLLERS_ADVERTISE}" ]; then touch controllers-advertise; fi \
 && mkdir -p /etc/kafka/docker /etc/kafka/secrets /var/lib/kafka/data /var/log/kafka /mnt/shared/config \
 && cp -r /opt/kafka/config/* /etc/kafka/docker/ && cp ${MAKER}.sh /etc/kafka/docker/run \
 && if [ ${MAKER} = confluent ]; then mkdir -p /etc/confluent/docker && cp -r /opt/kafka/config/* /etc/kafka/ \
 &&   for step in run configure ensure launch; do cp confluent.sh /etc/confluent/docker/$step; done \
 &&   for tool in /opt/kafka/bin/*.sh; do ln -s $tool /usr/bin/$(basename $tool .sh); done \
 &&   chown -R appuser:root /etc/confluent; fi \
 && printf '#!/bin/sh\nexec "$@"\n' > /__cacert_entrypoint.sh && chmod 755 /__cacert_entrypoint.sh \
 && chown -R appuser:root /etc/kafka /var/lib/kafka /var/log/kafka && chmod -R ug+w /etc/kafka /var/lib/kafka \
 && chown appuser:appuser /opt/kafka /mnt/shared/config
USER appuser
VOLUME /etc/kafka/secrets /var/lib/kafka/data /mnt/shared/config
CMD ["/etc/kafka/docker/run"]
