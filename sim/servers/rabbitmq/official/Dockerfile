# Lays a local build out like the official rabbitmq image: root, an entrypoint that drops it, conf.d, every plugin.
ARG BASE
FROM ${BASE}
ARG PLUGINS
USER root
COPY docker-entrypoint.sh /usr/local/bin/
COPY preload.erl /usr/local/share/
RUN chmod 755 /usr/local/bin/docker-entrypoint.sh \
 && groupmod -o -g 999 rabbitmq && usermod -o -u 999 -g 999 rabbitmq \
 && install -d -m 1777 /var/lib/rabbitmq /var/log/rabbitmq /etc/rabbitmq /etc/rabbitmq/conf.d \
 && rm -rf /var/lib/rabbitmq/mnesia /var/lib/rabbitmq/.erlang.cookie \
 && printf '%s\n' 'loopback_users.guest = false' 'log.console = true' > /etc/rabbitmq/conf.d/10-defaults.conf \
 && echo "[$PLUGINS]." > /etc/rabbitmq/enabled_plugins \
 && chown -R rabbitmq:rabbitmq /var/lib/rabbitmq /var/log/rabbitmq /etc/rabbitmq \
 && ln -s /var/lib/rabbitmq/.erlang.cookie /root/.erlang.cookie \
 && aside=/opt/rabbitmq/lib/rabbitmq/plugins-aside && if [ -d $aside ]; then mv $aside/* /opt/rabbitmq/plugins/; fi
# Only the build of 3.12 is known to load all that code anyway.
RUN script=/opt/rabbitmq/sbin/rabbitmq-server && if [ -f $script ]; then \
      sed -i 's|-s $RABBITMQ_BOOT_MODULE boot|-run file eval /usr/local/share/preload.erl &|' $script \
      && grep -q preload.erl $script; fi
WORKDIR /
VOLUME /var/lib/rabbitmq
ENTRYPOINT ["docker-entrypoint.sh"]
CMD ["rabbitmq-server"]
