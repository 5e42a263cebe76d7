# Rendered from the topology by `sim render compose`; edit the topology, not this file.
# Secrets come from .env beside it (generated, never committed). Needs Compose 2.23.1 or later.
# NetworkPolicies are not enforced here: every container reaches every other. `sim up` enforces them.
name: sim-ecommerce-development
services:
  rabbitmq-cluster-server-0:
    image: rabbitmq:3.12-management
    hostname: rabbitmq-cluster-server-0
    command:
    - rabbitmq-server
    networks:
      pods:
        aliases:
        - rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging
        - rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
        - rabbitmq-cluster.e-commerce-messaging
        - rabbitmq-cluster.e-commerce-messaging.svc
        - rabbitmq-cluster.e-commerce-messaging.svc.cluster.local
        - rabbitmq-cluster-nodes.e-commerce-messaging
        - rabbitmq-cluster-nodes.e-commerce-messaging.svc
        - rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    environment:
      RABBITMQ_NODENAME: rabbit@rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging
      RABBITMQ_USE_LONGNAME: 'true'
      RABBITMQ_ERLANG_COOKIE: ${RABBITMQ_ERLANG_COOKIE:?run sim render compose}
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: +S 1:1 +stbt u +sbwt none +sbwtdcpu none +sbwtdio none
      RABBITMQ_CTL_ERL_ARGS: +S 1:1 +stbt u +sbwt none +sbwtdcpu none +sbwtdio none
      RABBITMQ_NODE_ONLY: 'true'
      RABBITMQ_SERVER_START_ARGS: -run file eval /etc/rabbitmq/preload.erl -s rabbit boot
    configs:
    - source: rabbitmq-cluster-server-0-0
      target: /etc/rabbitmq/rabbitmq.conf
      mode: 420
    - source: rabbitmq-cluster-server-0-1
      target: /etc/rabbitmq/enabled_plugins
      mode: 420
    - source: rabbitmq-cluster-server-0-2
      target: /etc/rabbitmq/definitions.json
      mode: 420
    - source: rabbitmq-cluster-server-0-3
      target: /etc/rabbitmq/preload.erl
      mode: 420
    ports:
    - 127.0.0.1::5672
    - 127.0.0.1::15672
    - 127.0.0.1::15692
    mem_limit: 2147483648b
    memswap_limit: 2147483648b
    cpus: 1.0
    healthcheck:
      test:
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/5672
      start_period: 10s
      interval: 10s
      retries: 10
    stop_grace_period: 120s
    dns_search:
    - e-commerce-messaging.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "rabbitmq", "documented": "rabbitmq:3.12-management", "software": "rabbitmq", "version":
        "3.12", "fidelity": "documented", "reason": ""}'
  rabbitmq-cluster-server-1:
    image: rabbitmq:3.12-management
    hostname: rabbitmq-cluster-server-1
    command:
    - rabbitmq-server
    networks:
      pods:
        aliases:
        - rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging
        - rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
        - rabbitmq-cluster.e-commerce-messaging
        - rabbitmq-cluster.e-commerce-messaging.svc
        - rabbitmq-cluster.e-commerce-messaging.svc.cluster.local
        - rabbitmq-cluster-nodes.e-commerce-messaging
        - rabbitmq-cluster-nodes.e-commerce-messaging.svc
        - rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    environment:
      RABBITMQ_NODENAME: rabbit@rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging
      RABBITMQ_USE_LONGNAME: 'true'
      RABBITMQ_ERLANG_COOKIE: ${RABBITMQ_ERLANG_COOKIE:?run sim render compose}
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: +S 1:1 +stbt u +sbwt none +sbwtdcpu none +sbwtdio none
      RABBITMQ_CTL_ERL_ARGS: +S 1:1 +stbt u +sbwt none +sbwtdcpu none +sbwtdio none
      RABBITMQ_NODE_ONLY: 'true'
      RABBITMQ_SERVER_START_ARGS: -run file eval /etc/rabbitmq/preload.erl -s rabbit boot
    configs:
    - source: rabbitmq-cluster-server-1-0
      target: /etc/rabbitmq/rabbitmq.conf
      mode: 420
    - source: rabbitmq-cluster-server-1-1
      target: /etc/rabbitmq/enabled_plugins
      mode: 420
    - source: rabbitmq-cluster-server-1-2
      target: /etc/rabbitmq/definitions.json
      mode: 420
    - source: rabbitmq-cluster-server-1-3
      target: /etc/rabbitmq/preload.erl
      mode: 420
    ports:
    - 127.0.0.1::5672
    - 127.0.0.1::15672
    - 127.0.0.1::15692
    mem_limit: 2147483648b
    memswap_limit: 2147483648b
    cpus: 1.0
    healthcheck:
      test:
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/5672
      start_period: 10s
      interval: 10s
      retries: 10
    stop_grace_period: 120s
    dns_search:
    - e-commerce-messaging.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "rabbitmq", "documented": "rabbitmq:3.12-management", "software": "rabbitmq", "version":
        "3.12", "fidelity": "documented", "reason": ""}'
  rabbitmq-cluster-server-2:
    image: rabbitmq:3.12-management
    hostname: rabbitmq-cluster-server-2
    command:
    - rabbitmq-server
    networks:
      pods:
        aliases:
        - rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging
        - rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
        - rabbitmq-cluster.e-commerce-messaging
        - rabbitmq-cluster.e-commerce-messaging.svc
        - rabbitmq-cluster.e-commerce-messaging.svc.cluster.local
        - rabbitmq-cluster-nodes.e-commerce-messaging
        - rabbitmq-cluster-nodes.e-commerce-messaging.svc
        - rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    environment:
      RABBITMQ_NODENAME: rabbit@rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging
      RABBITMQ_USE_LONGNAME: 'true'
      RABBITMQ_ERLANG_COOKIE: ${RABBITMQ_ERLANG_COOKIE:?run sim render compose}
      RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS: +S 1:1 +stbt u +sbwt none +sbwtdcpu none +sbwtdio none
      RABBITMQ_CTL_ERL_ARGS: +S 1:1 +stbt u +sbwt none +sbwtdcpu none +sbwtdio none
      RABBITMQ_NODE_ONLY: 'true'
      RABBITMQ_SERVER_START_ARGS: -run file eval /etc/rabbitmq/preload.erl -s rabbit boot
    configs:
    - source: rabbitmq-cluster-server-2-0
      target: /etc/rabbitmq/rabbitmq.conf
      mode: 420
    - source: rabbitmq-cluster-server-2-1
      target: /etc/rabbitmq/enabled_plugins
      mode: 420
    - source: rabbitmq-cluster-server-2-2
      target: /etc/rabbitmq/definitions.json
      mode: 420
    - source: rabbitmq-cluster-server-2-3
      target: /etc/rabbitmq/preload.erl
      mode: 420
    ports:
    - 127.0.0.1::5672
    - 127.0.0.1::15672
    - 127.0.0.1::15692
    mem_limit: 2147483648b
    memswap_limit: 2147483648b
    cpus: 1.0
    healthcheck:
      test:
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/5672
      start_period: 10s
      interval: 10s
      retries: 10
    stop_grace_period: 120s
    dns_search:
    - e-commerce-messaging.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "rabbitmq", "documented": "rabbitmq:3.12-management", "software": "rabbitmq", "version":
        "3.12", "fidelity": "documented", "reason": ""}'
  addresses-service-mysql:
    image: mysql:8.0
    hostname: addresses-service-mysql-0
    user: mysql
    entrypoint:
    - sh
    - -c
    - test -d /var/lib/mysql/mysql || mysqld --initialize-insecure --default-authentication-plugin=mysql_native_password --skip-log-bin
      --innodb-buffer-pool-size=64M --performance-schema=OFF --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF
      && exec mysqld --default-authentication-plugin=mysql_native_password --skip-log-bin --innodb-buffer-pool-size=64M --performance-schema=OFF
      --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF --init-file=/run/sim/init.sql
    networks:
      pods:
        aliases:
        - addresses-service-mysql.e-commerce-dev
        - addresses-service-mysql.e-commerce-dev.svc
        - addresses-service-mysql.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: addresses-service-mysql-0
      target: /run/sim/init.sql
      mode: 420
    ports:
    - 127.0.0.1::3306
    mem_limit: 536870912b
    memswap_limit: 536870912b
    cpus: 0.5
    healthcheck:
      test:
      - CMD
      - mysqladmin
      - ping
      - -h
      - localhost
      start_period: 45s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "mysql", "documented": "mysql:8.0", "software": "mysql", "version": "8.0", "fidelity":
        "documented", "reason": ""}'
  auth-service-mysql:
    image: mysql:8.0
    hostname: auth-service-mysql-0
    user: mysql
    entrypoint:
    - sh
    - -c
    - test -d /var/lib/mysql/mysql || mysqld --initialize-insecure --default-authentication-plugin=mysql_native_password --skip-log-bin
      --innodb-buffer-pool-size=64M --performance-schema=OFF --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF
      && exec mysqld --default-authentication-plugin=mysql_native_password --skip-log-bin --innodb-buffer-pool-size=64M --performance-schema=OFF
      --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF --init-file=/run/sim/init.sql
    networks:
      pods:
        aliases:
        - auth-service-mysql.e-commerce-dev
        - auth-service-mysql.e-commerce-dev.svc
        - auth-service-mysql.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: auth-service-mysql-0
      target: /run/sim/init.sql
      mode: 420
    ports:
    - 127.0.0.1::3306
    mem_limit: 536870912b
    memswap_limit: 536870912b
    cpus: 0.5
    healthcheck:
      test:
      - CMD
      - mysqladmin
      - ping
      - -h
      - localhost
      start_period: 45s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "mysql", "documented": "mysql:8.0", "software": "mysql", "version": "8.0", "fidelity":
        "documented", "reason": ""}'
  baskets-service-mysql:
    image: mysql:8.0
    hostname: baskets-service-mysql-0
    user: mysql
    entrypoint:
    - sh
    - -c
    - test -d /var/lib/mysql/mysql || mysqld --initialize-insecure --default-authentication-plugin=mysql_native_password --skip-log-bin
      --innodb-buffer-pool-size=64M --performance-schema=OFF --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF
      && exec mysqld --default-authentication-plugin=mysql_native_password --skip-log-bin --innodb-buffer-pool-size=64M --performance-schema=OFF
      --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF --init-file=/run/sim/init.sql
    networks:
      pods:
        aliases:
        - baskets-service-mysql.e-commerce-dev
        - baskets-service-mysql.e-commerce-dev.svc
        - baskets-service-mysql.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: baskets-service-mysql-0
      target: /run/sim/init.sql
      mode: 420
    ports:
    - 127.0.0.1::3306
    mem_limit: 536870912b
    memswap_limit: 536870912b
    cpus: 0.5
    healthcheck:
      test:
      - CMD
      - mysqladmin
      - ping
      - -h
      - localhost
      start_period: 45s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "mysql", "documented": "mysql:8.0", "software": "mysql", "version": "8.0", "fidelity":
        "documented", "reason": ""}'
  contacts-service-mysql:
    image: mysql:8.0
    hostname: contacts-service-mysql-0
    user: mysql
    entrypoint:
    - sh
    - -c
    - test -d /var/lib/mysql/mysql || mysqld --initialize-insecure --default-authentication-plugin=mysql_native_password --skip-log-bin
      --innodb-buffer-pool-size=64M --performance-schema=OFF --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF
      && exec mysqld --default-authentication-plugin=mysql_native_password --skip-log-bin --innodb-buffer-pool-size=64M --performance-schema=OFF
      --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF --init-file=/run/sim/init.sql
    networks:
      pods:
        aliases:
        - contacts-service-mysql.e-commerce-dev
        - contacts-service-mysql.e-commerce-dev.svc
        - contacts-service-mysql.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: contacts-service-mysql-0
      target: /run/sim/init.sql
      mode: 420
    ports:
    - 127.0.0.1::3306
    mem_limit: 536870912b
    memswap_limit: 536870912b
    cpus: 0.5
    healthcheck:
      test:
      - CMD
      - mysqladmin
      - ping
      - -h
      - localhost
      start_period: 45s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "mysql", "documented": "mysql:8.0", "software": "mysql", "version": "8.0", "fidelity":
        "documented", "reason": ""}'
  deliveries-service-mysql:
    image: mysql:8.0
    hostname: deliveries-service-mysql-0
    user: mysql
    entrypoint:
    - sh
    - -c
    - test -d /var/lib/mysql/mysql || mysqld --initialize-insecure --default-authentication-plugin=mysql_native_password --skip-log-bin
      --innodb-buffer-pool-size=64M --performance-schema=OFF --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF
      && exec mysqld --default-authentication-plugin=mysql_native_password --skip-log-bin --innodb-buffer-pool-size=64M --performance-schema=OFF
      --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF --init-file=/run/sim/init.sql
    networks:
      pods:
        aliases:
        - deliveries-service-mysql.e-commerce-dev
        - deliveries-service-mysql.e-commerce-dev.svc
        - deliveries-service-mysql.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: deliveries-service-mysql-0
      target: /run/sim/init.sql
      mode: 420
    ports:
    - 127.0.0.1::3306
    mem_limit: 536870912b
    memswap_limit: 536870912b
    cpus: 0.5
    healthcheck:
      test:
      - CMD
      - mysqladmin
      - ping
      - -h
      - localhost
      start_period: 45s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "mysql", "documented": "mysql:8.0", "software": "mysql", "version": "8.0", "fidelity":
        "documented", "reason": ""}'
  newsletters-service-mysql:
    image: mysql:8.0
    hostname: newsletters-service-mysql-0
    user: mysql
    entrypoint:
    - sh
    - -c
    - test -d /var/lib/mysql/mysql || mysqld --initialize-insecure --default-authentication-plugin=mysql_native_password --skip-log-bin
      --innodb-buffer-pool-size=64M --performance-schema=OFF --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF
      && exec mysqld --default-authentication-plugin=mysql_native_password --skip-log-bin --innodb-buffer-pool-size=64M --performance-schema=OFF
      --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF --init-file=/run/sim/init.sql
    networks:
      pods:
        aliases:
        - newsletters-service-mysql.e-commerce-dev
        - newsletters-service-mysql.e-commerce-dev.svc
        - newsletters-service-mysql.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: newsletters-service-mysql-0
      target: /run/sim/init.sql
      mode: 420
    ports:
    - 127.0.0.1::3306
    mem_limit: 536870912b
    memswap_limit: 536870912b
    cpus: 0.5
    healthcheck:
      test:
      - CMD
      - mysqladmin
      - ping
      - -h
      - localhost
      start_period: 45s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "mysql", "documented": "mysql:8.0", "software": "mysql", "version": "8.0", "fidelity":
        "documented", "reason": ""}'
  orders-service-mysql:
    image: mysql:8.0
    hostname: orders-service-mysql-0
    user: mysql
    entrypoint:
    - sh
    - -c
    - test -d /var/lib/mysql/mysql || mysqld --initialize-insecure --default-authentication-plugin=mysql_native_password --skip-log-bin
      --innodb-buffer-pool-size=64M --performance-schema=OFF --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF
      && exec mysqld --default-authentication-plugin=mysql_native_password --skip-log-bin --innodb-buffer-pool-size=64M --performance-schema=OFF
      --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF --init-file=/run/sim/init.sql
    networks:
      pods:
        aliases:
        - orders-service-mysql.e-commerce-dev
        - orders-service-mysql.e-commerce-dev.svc
        - orders-service-mysql.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: orders-service-mysql-0
      target: /run/sim/init.sql
      mode: 420
    ports:
    - 127.0.0.1::3306
    mem_limit: 536870912b
    memswap_limit: 536870912b
    cpus: 0.5
    healthcheck:
      test:
      - CMD
      - mysqladmin
      - ping
      - -h
      - localhost
      start_period: 45s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "mysql", "documented": "mysql:8.0", "software": "mysql", "version": "8.0", "fidelity":
        "documented", "reason": ""}'
  products-service-mysql:
    image: mysql:8.0
    hostname: products-service-mysql-0
    user: mysql
    entrypoint:
    - sh
    - -c
    - test -d /var/lib/mysql/mysql || mysqld --initialize-insecure --default-authentication-plugin=mysql_native_password --skip-log-bin
      --innodb-buffer-pool-size=64M --performance-schema=OFF --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF
      && exec mysqld --default-authentication-plugin=mysql_native_password --skip-log-bin --innodb-buffer-pool-size=64M --performance-schema=OFF
      --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF --init-file=/run/sim/init.sql
    networks:
      pods:
        aliases:
        - products-service-mysql.e-commerce-dev
        - products-service-mysql.e-commerce-dev.svc
        - products-service-mysql.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: products-service-mysql-0
      target: /run/sim/init.sql
      mode: 420
    ports:
    - 127.0.0.1::3306
    mem_limit: 536870912b
    memswap_limit: 536870912b
    cpus: 0.5
    healthcheck:
      test:
      - CMD
      - mysqladmin
      - ping
      - -h
      - localhost
      start_period: 45s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "mysql", "documented": "mysql:8.0", "software": "mysql", "version": "8.0", "fidelity":
        "documented", "reason": ""}'
  questions-service-mysql:
    image: mysql:8.0
    hostname: questions-service-mysql-0
    user: mysql
    entrypoint:
    - sh
    - -c
    - test -d /var/lib/mysql/mysql || mysqld --initialize-insecure --default-authentication-plugin=mysql_native_password --skip-log-bin
      --innodb-buffer-pool-size=64M --performance-schema=OFF --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF
      && exec mysqld --default-authentication-plugin=mysql_native_password --skip-log-bin --innodb-buffer-pool-size=64M --performance-schema=OFF
      --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF --init-file=/run/sim/init.sql
    networks:
      pods:
        aliases:
        - questions-service-mysql.e-commerce-dev
        - questions-service-mysql.e-commerce-dev.svc
        - questions-service-mysql.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: questions-service-mysql-0
      target: /run/sim/init.sql
      mode: 420
    ports:
    - 127.0.0.1::3306
    mem_limit: 536870912b
    memswap_limit: 536870912b
    cpus: 0.5
    healthcheck:
      test:
      - CMD
      - mysqladmin
      - ping
      - -h
      - localhost
      start_period: 45s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "mysql", "documented": "mysql:8.0", "software": "mysql", "version": "8.0", "fidelity":
        "documented", "reason": ""}'
  sav-service-mysql:
    image: mysql:8.0
    hostname: sav-service-mysql-0
    user: mysql
    entrypoint:
    - sh
    - -c
    - test -d /var/lib/mysql/mysql || mysqld --initialize-insecure --default-authentication-plugin=mysql_native_password --skip-log-bin
      --innodb-buffer-pool-size=64M --performance-schema=OFF --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF
      && exec mysqld --default-authentication-plugin=mysql_native_password --skip-log-bin --innodb-buffer-pool-size=64M --performance-schema=OFF
      --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF --init-file=/run/sim/init.sql
    networks:
      pods:
        aliases:
        - sav-service-mysql.e-commerce-dev
        - sav-service-mysql.e-commerce-dev.svc
        - sav-service-mysql.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: sav-service-mysql-0
      target: /run/sim/init.sql
      mode: 420
    ports:
    - 127.0.0.1::3306
    mem_limit: 536870912b
    memswap_limit: 536870912b
    cpus: 0.5
    healthcheck:
      test:
      - CMD
      - mysqladmin
      - ping
      - -h
      - localhost
      start_period: 45s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "mysql", "documented": "mysql:8.0", "software": "mysql", "version": "8.0", "fidelity":
        "documented", "reason": ""}'
  websites-service-mysql:
    image: mysql:8.0
    hostname: websites-service-mysql-0
    user: mysql
    entrypoint:
    - sh
    - -c
    - test -d /var/lib/mysql/mysql || mysqld --initialize-insecure --default-authentication-plugin=mysql_native_password --skip-log-bin
      --innodb-buffer-pool-size=64M --performance-schema=OFF --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF
      && exec mysqld --default-authentication-plugin=mysql_native_password --skip-log-bin --innodb-buffer-pool-size=64M --performance-schema=OFF
      --mysqlx=OFF --secure-file-priv=NULL --skip-name-resolve --innodb-use-native-aio=OFF --init-file=/run/sim/init.sql
    networks:
      pods:
        aliases:
        - websites-service-mysql.e-commerce-dev
        - websites-service-mysql.e-commerce-dev.svc
        - websites-service-mysql.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: websites-service-mysql-0
      target: /run/sim/init.sql
      mode: 420
    ports:
    - 127.0.0.1::3306
    mem_limit: 536870912b
    memswap_limit: 536870912b
    cpus: 0.5
    healthcheck:
      test:
      - CMD
      - mysqladmin
      - ping
      - -h
      - localhost
      start_period: 45s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "mysql", "documented": "mysql:8.0", "software": "mysql", "version": "8.0", "fidelity":
        "documented", "reason": ""}'
  minio:
    image: quay.io/minio/minio:latest
    hostname: minio-0
    command:
    - minio
    - server
    - /data
    - --console-address
    - :9001
    networks:
      pods:
        aliases:
        - minio.e-commerce-messaging
        - minio.e-commerce-messaging.svc
        - minio.e-commerce-messaging.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    environment:
      MINIO_ROOT_USER: ${MINIO_ACCESS_KEY:?run sim render compose}
      MINIO_ROOT_PASSWORD: ${MINIO_SECRET_KEY:?run sim render compose}
      MINIO_PROMETHEUS_AUTH_TYPE: public
    ports:
    - 127.0.0.1::9000
    - 127.0.0.1::9001
    mem_limit: 536870912b
    memswap_limit: 536870912b
    cpus: 0.2
    healthcheck:
      test:
      - CMD
      - bash
      - -c
      - exec 3<>/dev/tcp/127.0.0.1/9000
      start_period: 10s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - e-commerce-messaging.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "object-store", "documented": "minio/minio:latest", "software": "minio", "version":
        "0", "fidelity": "documented", "reason": ""}'
  prometheus-0:
    image: quay.io/prometheus/prometheus:v2.53.5
    hostname: prometheus-0
    entrypoint:
    - prometheus
    - --config.file=/etc/prometheus/prometheus.yml
    - --storage.tsdb.path=/prometheus
    - --storage.tsdb.retention.time=30d
    - --web.listen-address=:9090
    networks:
      pods:
        aliases:
        - prometheus.monitoring
        - prometheus.monitoring.svc
        - prometheus.monitoring.svc.cluster.local
        - prometheus-0.prometheus.monitoring
        - prometheus-0.prometheus.monitoring.svc
        - prometheus-0.prometheus.monitoring.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: prometheus-0-0
      target: /etc/prometheus/prometheus.yml
      mode: 420
    - source: prometheus-0-1
      target: /etc/prometheus/rules.yml
      mode: 420
    ports:
    - 127.0.0.1::9090
    mem_limit: 4294967296b
    memswap_limit: 4294967296b
    cpus: 2.0
    healthcheck:
      test:
      - CMD
      - sh
      - -c
      - busybox wget -qO- http://127.0.0.1:9090/-/ready >/dev/null
      start_period: 5s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - monitoring.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "prometheus", "documented": "quay.io/prometheus/prometheus:v2.53.5", "software":
        "prometheus", "version": "2.53.5", "fidelity": "documented", "reason": ""}'
  prometheus-1:
    image: quay.io/prometheus/prometheus:v2.53.5
    hostname: prometheus-1
    entrypoint:
    - prometheus
    - --config.file=/etc/prometheus/prometheus.yml
    - --storage.tsdb.path=/prometheus
    - --storage.tsdb.retention.time=30d
    - --web.listen-address=:9090
    networks:
      pods:
        aliases:
        - prometheus.monitoring
        - prometheus.monitoring.svc
        - prometheus.monitoring.svc.cluster.local
        - prometheus-1.prometheus.monitoring
        - prometheus-1.prometheus.monitoring.svc
        - prometheus-1.prometheus.monitoring.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: prometheus-1-0
      target: /etc/prometheus/prometheus.yml
      mode: 420
    - source: prometheus-1-1
      target: /etc/prometheus/rules.yml
      mode: 420
    ports:
    - 127.0.0.1::9090
    mem_limit: 4294967296b
    memswap_limit: 4294967296b
    cpus: 2.0
    healthcheck:
      test:
      - CMD
      - sh
      - -c
      - busybox wget -qO- http://127.0.0.1:9090/-/ready >/dev/null
      start_period: 5s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - monitoring.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "prometheus", "documented": "quay.io/prometheus/prometheus:v2.53.5", "software":
        "prometheus", "version": "2.53.5", "fidelity": "documented", "reason": ""}'
  alert-sink:
    image: sim/alert-sink:latest
    hostname: alert-sink-0
    entrypoint:
    - python3
    - /srv/sink.py
    networks:
      pods:
        aliases:
        - alert-sink.monitoring
        - alert-sink.monitoring.svc
        - alert-sink.monitoring.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    ports:
    - 127.0.0.1::8080
    stop_grace_period: 30s
    dns_search:
    - monitoring.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "alert-sink", "documented": "sim/alert-sink:latest", "software": "alert-sink", "version":
        "0", "fidelity": "documented", "reason": ""}'
  fail2ban:
    image: crazymax/fail2ban:1.1.0
    entrypoint:
    - sh
    - -c
    - |
      mkdir -p /run/fail2ban /var/lib/fail2ban
      touch /var/log/traefik/refused.log && chmod 666 /var/log/traefik/refused.log
      exec python3 /etc/fail2ban/start.py
    network_mode: service:traefik
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_add:
    - NET_ADMIN
    configs:
    - source: fail2ban-0
      target: /etc/fail2ban/fail2ban.local
      mode: 420
    - source: fail2ban-1
      target: /etc/fail2ban/filter.d/traefik-access.conf
      mode: 420
    - source: fail2ban-2
      target: /etc/fail2ban/action.d/iptables.local
      mode: 420
    - source: fail2ban-3
      target: /etc/fail2ban/start.py
      mode: 420
    - source: fail2ban-4
      target: /etc/fail2ban/jail.local
      mode: 420
    volumes:
    - traefik-shared:/var/log/traefik
    mem_limit: 134217728b
    memswap_limit: 134217728b
    healthcheck:
      test:
      - CMD
      - sh
      - -c
      - test -S /run/fail2ban/fail2ban.sock && fail2ban-client status | grep 'Jail list:[[:space:]]*[a-z0-9]'
      start_period: 5s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      traefik:
        condition: service_started
        restart: true
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "fail2ban", "documented": "crazymax/fail2ban:1.1.0", "software": "fail2ban", "version":
        "1.1.0", "fidelity": "documented", "reason": ""}'
  jaeger:
    image: jaegertracing/jaeger:2.15.0
    hostname: jaeger-0
    entrypoint:
    - /cmd/jaeger/jaeger-linux
    - --config
    - /etc/jaeger/config.yaml
    networks:
      pods:
        aliases:
        - jaeger.monitoring
        - jaeger.monitoring.svc
        - jaeger.monitoring.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: jaeger-0
      target: /etc/jaeger/config.yaml
      mode: 420
    ports:
    - 127.0.0.1::16686
    - 127.0.0.1::4318
    stop_grace_period: 30s
    dns_search:
    - monitoring.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "jaeger", "documented": "jaegertracing/jaeger:2.15.0", "software": "jaeger", "version":
        "2.15.0", "fidelity": "documented", "reason": ""}'
  mysql-exporter:
    image: quay.io/prometheus/mysqld-exporter:v0.17.2
    hostname: mysql-exporter-0
    entrypoint:
    - mysqld_exporter
    - --config.my-cnf=/etc/mysqld-exporter/my.cnf
    - --web.listen-address=:9104
    - --no-collect.slave_status
    networks:
      pods:
        aliases:
        - mysql-exporter.monitoring
        - mysql-exporter.monitoring.svc
        - mysql-exporter.monitoring.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: mysql-exporter-0
      target: /etc/mysqld-exporter/my.cnf
      mode: 420
    ports:
    - 127.0.0.1::9104
    healthcheck:
      test:
      - CMD
      - sh
      - -c
      - busybox wget -qO- http://127.0.0.1:9104/ >/dev/null
      start_period: 5s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - monitoring.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "mysql-exporter", "documented": "quay.io/prometheus/mysqld-exporter:v0.17.2", "software":
        "mysqld_exporter", "version": "0.17.2", "fidelity": "documented", "reason": ""}'
  node-exporter:
    image: quay.io/prometheus/node-exporter:v1.9.0
    hostname: node-exporter-0
    entrypoint:
    - node_exporter
    - --web.listen-address=:9100
    - --no-collector.systemd
    networks:
      pods:
        aliases:
        - node-exporter.monitoring
        - node-exporter.monitoring.svc
        - node-exporter.monitoring.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    ports:
    - 127.0.0.1::9100
    healthcheck:
      test:
      - CMD
      - sh
      - -c
      - busybox wget -qO- http://127.0.0.1:9100/ >/dev/null
      start_period: 5s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - monitoring.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "node-exporter", "documented": "quay.io/prometheus/node-exporter:v1.9.0", "software":
        "node_exporter", "version": "1.9.0", "fidelity": "documented", "reason": ""}'
  redis:
    image: redis:7-alpine
    hostname: redis-0
    command:
    - redis-server
    - /etc/redis/sim.conf
    networks:
      pods:
        aliases:
        - redis.e-commerce-dev
        - redis.e-commerce-dev.svc
        - redis.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: redis-0
      target: /etc/redis/sim.conf
      mode: 420
    ports:
    - 127.0.0.1::6379
    mem_limit: 268435456b
    memswap_limit: 268435456b
    cpus: 0.2
    healthcheck:
      test:
      - CMD
      - sh
      - -c
      - REDISCLI_AUTH="$$(sed -n "s/^requirepass //p" /etc/redis/sim.conf)" redis-cli ping | grep -q PONG
      start_period: 30s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "redis", "documented": "redis:7-alpine", "software": "redis", "version": "7", "fidelity":
        "documented", "reason": ""}'
  messages-broker-service:
    image: sim/service:latest
    hostname: messages-broker-service-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - messages-broker-service
    networks:
      pods:
        aliases:
        - messages-broker-service.e-commerce-dev
        - messages-broker-service.e-commerce-dev.svc
        - messages-broker-service.e-commerce-dev.svc.cluster.local
        - messages-broker-service-0.messages-broker-service.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: messages-broker-service
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: messages-broker-service
      RABBITMQ_PASSWORD: ${MESSAGES_BROKER_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: messages-broker-service
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  addresses-service:
    image: sim/service:latest
    hostname: addresses-service-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - addresses-service
    networks:
      pods:
        aliases:
        - addresses-service.e-commerce-dev
        - addresses-service.e-commerce-dev.svc
        - addresses-service.e-commerce-dev.svc.cluster.local
        - addresses-service-0.addresses-service.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: addresses-service
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: addresses-service
      RABBITMQ_PASSWORD: ${ADDRESSES_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      DB_HOST: addresses-service-mysql.e-commerce-dev.svc.cluster.local
      DB_PORT: '3306'
      DB_DATABASE: addresses_db
      DB_USERNAME: addresses_user
      DB_PASSWORD: ${ADDRESSES_SERVICE_MYSQL_PASSWORD:?run sim render compose}
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: addresses-service
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      addresses-service-mysql:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  api-gateway:
    image: sim/service:latest
    hostname: api-gateway-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - api-gateway
    networks:
      pods:
        aliases:
        - api-gateway.e-commerce-dev
        - api-gateway.e-commerce-dev.svc
        - api-gateway.e-commerce-dev.svc.cluster.local
        - api-gateway-0.api-gateway.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: api-gateway
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: api-gateway
      RABBITMQ_PASSWORD: ${API_GATEWAY_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      JWT_SECRET: ${JWT_SECRET:?run sim render compose}
      JWT_ISSUER: auth-service
      JWT_AUDIENCE: e-commerce
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      REQUEST_TIMEOUT_S: '5'
      MAX_IN_FLIGHT: '256'
      MAX_BODY_BYTES: '1048576'
      RATE_LIMIT_PER_S: '50'
      RATE_LIMIT_BURST: '100'
      TRUSTED_PROXIES: ${POD_SUBNET:-10.214.0.0/24}
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: api-gateway
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  auth-service:
    image: sim/service:latest
    hostname: auth-service-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - auth-service
    networks:
      pods:
        aliases:
        - auth-service.e-commerce-dev
        - auth-service.e-commerce-dev.svc
        - auth-service.e-commerce-dev.svc.cluster.local
        - auth-service-0.auth-service.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: auth-service
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: auth-service
      RABBITMQ_PASSWORD: ${AUTH_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      DB_HOST: auth-service-mysql.e-commerce-dev.svc.cluster.local
      DB_PORT: '3306'
      DB_DATABASE: auth_db
      DB_USERNAME: auth_user
      DB_PASSWORD: ${AUTH_SERVICE_MYSQL_PASSWORD:?run sim render compose}
      REDIS_HOST: redis.e-commerce-dev.svc.cluster.local
      REDIS_PORT: '6379'
      REDIS_USERNAME: auth-service
      REDIS_PASSWORD: ${AUTH_SERVICE_REDIS_PASSWORD:?run sim render compose}
      REDIS_PREFIX: 'auth-service:'
      JWT_SECRET: ${JWT_SECRET:?run sim render compose}
      JWT_ISSUER: auth-service
      JWT_AUDIENCE: e-commerce
      ADMIN_EMAIL: admin@example.com
      ADMIN_PASSWORD: ${AUTH_SERVICE_ADMIN_PASSWORD:?run sim render compose}
      JWT_TTL_S: '900'
      JWT_REFRESH_TTL_S: '86400'
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: auth-service
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      auth-service-mysql:
        condition: service_started
      redis:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  baskets-service:
    image: sim/service:latest
    hostname: baskets-service-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - baskets-service
    networks:
      pods:
        aliases:
        - baskets-service.e-commerce-dev
        - baskets-service.e-commerce-dev.svc
        - baskets-service.e-commerce-dev.svc.cluster.local
        - baskets-service-0.baskets-service.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: baskets-service
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: baskets-service
      RABBITMQ_PASSWORD: ${BASKETS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      DB_HOST: baskets-service-mysql.e-commerce-dev.svc.cluster.local
      DB_PORT: '3306'
      DB_DATABASE: baskets_db
      DB_USERNAME: baskets_user
      DB_PASSWORD: ${BASKETS_SERVICE_MYSQL_PASSWORD:?run sim render compose}
      REDIS_HOST: redis.e-commerce-dev.svc.cluster.local
      REDIS_PORT: '6379'
      REDIS_USERNAME: baskets-service
      REDIS_PASSWORD: ${BASKETS_SERVICE_REDIS_PASSWORD:?run sim render compose}
      REDIS_PREFIX: 'baskets-service:'
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: baskets-service
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      baskets-service-mysql:
        condition: service_started
      redis:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  contacts-service:
    image: sim/service:latest
    hostname: contacts-service-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - contacts-service
    networks:
      pods:
        aliases:
        - contacts-service.e-commerce-dev
        - contacts-service.e-commerce-dev.svc
        - contacts-service.e-commerce-dev.svc.cluster.local
        - contacts-service-0.contacts-service.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: contacts-service
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: contacts-service
      RABBITMQ_PASSWORD: ${CONTACTS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      DB_HOST: contacts-service-mysql.e-commerce-dev.svc.cluster.local
      DB_PORT: '3306'
      DB_DATABASE: contacts_db
      DB_USERNAME: contacts_user
      DB_PASSWORD: ${CONTACTS_SERVICE_MYSQL_PASSWORD:?run sim render compose}
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: contacts-service
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      contacts-service-mysql:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  deliveries-service:
    image: sim/service:latest
    hostname: deliveries-service-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - deliveries-service
    networks:
      pods:
        aliases:
        - deliveries-service.e-commerce-dev
        - deliveries-service.e-commerce-dev.svc
        - deliveries-service.e-commerce-dev.svc.cluster.local
        - deliveries-service-0.deliveries-service.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: deliveries-service
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: deliveries-service
      RABBITMQ_PASSWORD: ${DELIVERIES_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      DB_HOST: deliveries-service-mysql.e-commerce-dev.svc.cluster.local
      DB_PORT: '3306'
      DB_DATABASE: deliveries_db
      DB_USERNAME: deliveries_user
      DB_PASSWORD: ${DELIVERIES_SERVICE_MYSQL_PASSWORD:?run sim render compose}
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: deliveries-service
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      deliveries-service-mysql:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  newsletters-service:
    image: sim/service:latest
    hostname: newsletters-service-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - newsletters-service
    networks:
      pods:
        aliases:
        - newsletters-service.e-commerce-dev
        - newsletters-service.e-commerce-dev.svc
        - newsletters-service.e-commerce-dev.svc.cluster.local
        - newsletters-service-0.newsletters-service.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: newsletters-service
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: newsletters-service
      RABBITMQ_PASSWORD: ${NEWSLETTERS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      DB_HOST: newsletters-service-mysql.e-commerce-dev.svc.cluster.local
      DB_PORT: '3306'
      DB_DATABASE: newsletters_db
      DB_USERNAME: newsletters_user
      DB_PASSWORD: ${NEWSLETTERS_SERVICE_MYSQL_PASSWORD:?run sim render compose}
      AWS_ENDPOINT_URL: http://minio.e-commerce-messaging.svc.cluster.local:9000
      AWS_ACCESS_KEY_ID: newsletters-service
      AWS_SECRET_ACCESS_KEY: ${NEWSLETTERS_SERVICE_S3_SECRET_KEY:?run sim render compose}
      AWS_BUCKET: newsletters
      AWS_DEFAULT_REGION: us-east-1
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: newsletters-service
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      newsletters-service-mysql:
        condition: service_started
      minio:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  orders-service:
    image: sim/service:latest
    hostname: orders-service-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - orders-service
    networks:
      pods:
        aliases:
        - orders-service.e-commerce-dev
        - orders-service.e-commerce-dev.svc
        - orders-service.e-commerce-dev.svc.cluster.local
        - orders-service-0.orders-service.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: orders-service
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: orders-service
      RABBITMQ_PASSWORD: ${ORDERS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      DB_HOST: orders-service-mysql.e-commerce-dev.svc.cluster.local
      DB_PORT: '3306'
      DB_DATABASE: orders_db
      DB_USERNAME: orders_user
      DB_PASSWORD: ${ORDERS_SERVICE_MYSQL_PASSWORD:?run sim render compose}
      REDIS_HOST: redis.e-commerce-dev.svc.cluster.local
      REDIS_PORT: '6379'
      REDIS_USERNAME: orders-service
      REDIS_PASSWORD: ${ORDERS_SERVICE_REDIS_PASSWORD:?run sim render compose}
      REDIS_PREFIX: 'orders-service:'
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: orders-service
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      orders-service-mysql:
        condition: service_started
      redis:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  payments-service:
    image: sim/service:latest
    hostname: payments-service-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - payments-service
    networks:
      pods:
        aliases:
        - payments-service.e-commerce-dev
        - payments-service.e-commerce-dev.svc
        - payments-service.e-commerce-dev.svc.cluster.local
        - payments-service-0.payments-service.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: payments-service
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: payments-service
      RABBITMQ_PASSWORD: ${PAYMENTS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: payments-service
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  products-service:
    image: sim/service:latest
    hostname: products-service-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - products-service
    networks:
      pods:
        aliases:
        - products-service.e-commerce-dev
        - products-service.e-commerce-dev.svc
        - products-service.e-commerce-dev.svc.cluster.local
        - products-service-0.products-service.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: products-service
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: products-service
      RABBITMQ_PASSWORD: ${PRODUCTS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      DB_HOST: products-service-mysql.e-commerce-dev.svc.cluster.local
      DB_PORT: '3306'
      DB_DATABASE: products_db
      DB_USERNAME: products_user
      DB_PASSWORD: ${PRODUCTS_SERVICE_MYSQL_PASSWORD:?run sim render compose}
      REDIS_HOST: redis.e-commerce-dev.svc.cluster.local
      REDIS_PORT: '6379'
      REDIS_USERNAME: products-service
      REDIS_PASSWORD: ${PRODUCTS_SERVICE_REDIS_PASSWORD:?run sim render compose}
      REDIS_PREFIX: 'products-service:'
      AWS_ENDPOINT_URL: http://minio.e-commerce-messaging.svc.cluster.local:9000
      AWS_ACCESS_KEY_ID: products-service
      AWS_SECRET_ACCESS_KEY: ${PRODUCTS_SERVICE_S3_SECRET_KEY:?run sim render compose}
      AWS_BUCKET: products
      AWS_DEFAULT_REGION: us-east-1
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: products-service
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      products-service-mysql:
        condition: service_started
      redis:
        condition: service_started
      minio:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  questions-service:
    image: sim/service:latest
    hostname: questions-service-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - questions-service
    networks:
      pods:
        aliases:
        - questions-service.e-commerce-dev
        - questions-service.e-commerce-dev.svc
        - questions-service.e-commerce-dev.svc.cluster.local
        - questions-service-0.questions-service.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: questions-service
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: questions-service
      RABBITMQ_PASSWORD: ${QUESTIONS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      DB_HOST: questions-service-mysql.e-commerce-dev.svc.cluster.local
      DB_PORT: '3306'
      DB_DATABASE: questions_db
      DB_USERNAME: questions_user
      DB_PASSWORD: ${QUESTIONS_SERVICE_MYSQL_PASSWORD:?run sim render compose}
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: questions-service
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      questions-service-mysql:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  sav-service:
    image: sim/service:latest
    hostname: sav-service-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - sav-service
    networks:
      pods:
        aliases:
        - sav-service.e-commerce-dev
        - sav-service.e-commerce-dev.svc
        - sav-service.e-commerce-dev.svc.cluster.local
        - sav-service-0.sav-service.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: sav-service
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: sav-service
      RABBITMQ_PASSWORD: ${SAV_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      DB_HOST: sav-service-mysql.e-commerce-dev.svc.cluster.local
      DB_PORT: '3306'
      DB_DATABASE: sav_db
      DB_USERNAME: sav_user
      DB_PASSWORD: ${SAV_SERVICE_MYSQL_PASSWORD:?run sim render compose}
      AWS_ENDPOINT_URL: http://minio.e-commerce-messaging.svc.cluster.local:9000
      AWS_ACCESS_KEY_ID: sav-service
      AWS_SECRET_ACCESS_KEY: ${SAV_SERVICE_S3_SECRET_KEY:?run sim render compose}
      AWS_BUCKET: sav
      AWS_DEFAULT_REGION: us-east-1
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: sav-service
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      sav-service-mysql:
        condition: service_started
      minio:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  websites-service:
    image: sim/service:latest
    hostname: websites-service-0
    entrypoint:
    - python3
    - -m
    - sim.services
    - websites-service
    networks:
      pods:
        aliases:
        - websites-service.e-commerce-dev
        - websites-service.e-commerce-dev.svc
        - websites-service.e-commerce-dev.svc.cluster.local
        - websites-service-0.websites-service.e-commerce-dev.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    read_only: true
    tmpfs:
    - /tmp:size=16m
    environment:
      SERVICE_NAME: websites-service
      HTTP_PORT: '8100'
      METRICS_PORT: '9090'
      LOG_LEVEL: info
      RABBITMQ_HOSTS: rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local,rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging.svc.cluster.local
      RABBITMQ_PORT: '5672'
      RABBITMQ_VHOST: e-commerce
      RABBITMQ_USER: websites-service
      RABBITMQ_PASSWORD: ${WEBSITES_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}
      RABBITMQ_HEARTBEAT_S: '60'
      RABBITMQ_EXCHANGE_DIRECT: ecommerce.direct
      RABBITMQ_EXCHANGE_TOPIC: ecommerce.topic
      RABBITMQ_EXCHANGE_FANOUT: ecommerce.fanout
      RABBITMQ_EXCHANGE_HEADERS: ecommerce.headers
      RABBITMQ_EXCHANGE_DEAD_LETTER: ecommerce.dead-letter
      WORKERS: '8'
      SERVICES: auth=auth-service,products=products-service,baskets=baskets-service,orders=orders-service,deliveries=deliveries-service,addresses=addresses-service,websites=websites-service,payments=payments-service,sav=sav-service,contacts=contacts-service,newsletters=newsletters-service,questions=questions-service,messages-broker=messages-broker-service
      DB_HOST: websites-service-mysql.e-commerce-dev.svc.cluster.local
      DB_PORT: '3306'
      DB_DATABASE: websites_db
      DB_USERNAME: websites_user
      DB_PASSWORD: ${WEBSITES_SERVICE_MYSQL_PASSWORD:?run sim render compose}
      OTEL_EXPORTER_OTLP_ENDPOINT: http://jaeger.monitoring.svc.cluster.local:4318
      OTEL_EXPORTER_OTLP_PROTOCOL: http/protobuf
      OTEL_SERVICE_NAME: websites-service
    ports:
    - 127.0.0.1::8100
    - 127.0.0.1::9090
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - python3
      - -c
      - import urllib.request as u; u.urlopen('http://127.0.0.1:8100/health/live', timeout=3)
      start_period: 10s
      interval: 30s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
      websites-service-mysql:
        condition: service_started
      minio-setup:
        condition: service_completed_successfully
      rabbitmq-cluster-setup:
        condition: service_completed_successfully
    dns_search:
    - e-commerce-dev.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "service", "documented": "sim/service:latest", "software": "sim-service", "version":
        "0", "fidelity": "stand-in", "reason": ""}'
  alertmanager-0:
    image: quay.io/prometheus/alertmanager:v0.28.0
    hostname: alertmanager-0
    entrypoint:
    - alertmanager
    - --config.file=/etc/alertmanager/alertmanager.yml
    - --storage.path=/alertmanager
    - --data.retention=120h
    - --web.listen-address=:9093
    - --cluster.listen-address=0.0.0.0:9094
    - --cluster.settle-timeout=2s
    - --cluster.peer=alertmanager-0.alertmanager.monitoring.svc.cluster.local:9094
    - --cluster.peer=alertmanager-1.alertmanager.monitoring.svc.cluster.local:9094
    networks:
      pods:
        aliases:
        - alertmanager.monitoring
        - alertmanager.monitoring.svc
        - alertmanager.monitoring.svc.cluster.local
        - alertmanager-0.alertmanager.monitoring
        - alertmanager-0.alertmanager.monitoring.svc
        - alertmanager-0.alertmanager.monitoring.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: alertmanager-0-0
      target: /etc/alertmanager/alertmanager.yml
      mode: 420
    ports:
    - 127.0.0.1::9093
    healthcheck:
      test:
      - CMD
      - sh
      - -c
      - busybox wget -qO- http://127.0.0.1:9093/-/ready >/dev/null
      start_period: 5s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      alert-sink:
        condition: service_started
    dns_search:
    - monitoring.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "alertmanager", "documented": "quay.io/prometheus/alertmanager:v0.28.0", "software":
        "alertmanager", "version": "0.28.0", "fidelity": "documented", "reason": ""}'
  alertmanager-1:
    image: quay.io/prometheus/alertmanager:v0.28.0
    hostname: alertmanager-1
    entrypoint:
    - alertmanager
    - --config.file=/etc/alertmanager/alertmanager.yml
    - --storage.path=/alertmanager
    - --data.retention=120h
    - --web.listen-address=:9093
    - --cluster.listen-address=0.0.0.0:9094
    - --cluster.settle-timeout=2s
    - --cluster.peer=alertmanager-0.alertmanager.monitoring.svc.cluster.local:9094
    - --cluster.peer=alertmanager-1.alertmanager.monitoring.svc.cluster.local:9094
    networks:
      pods:
        aliases:
        - alertmanager.monitoring
        - alertmanager.monitoring.svc
        - alertmanager.monitoring.svc.cluster.local
        - alertmanager-1.alertmanager.monitoring
        - alertmanager-1.alertmanager.monitoring.svc
        - alertmanager-1.alertmanager.monitoring.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: alertmanager-1-0
      target: /etc/alertmanager/alertmanager.yml
      mode: 420
    ports:
    - 127.0.0.1::9093
    healthcheck:
      test:
      - CMD
      - sh
      - -c
      - busybox wget -qO- http://127.0.0.1:9093/-/ready >/dev/null
      start_period: 5s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      alert-sink:
        condition: service_started
    dns_search:
    - monitoring.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "alertmanager", "documented": "quay.io/prometheus/alertmanager:v0.28.0", "software":
        "alertmanager", "version": "0.28.0", "fidelity": "documented", "reason": ""}'
  traefik:
    image: traefik:v3.7.15
    hostname: traefik-0
    entrypoint:
    - sh
    - -c
    - |
      test -p /var/log/traefik/access.pipe || mkfifo /var/log/traefik/access.pipe
      while :; do busybox awk -f /etc/traefik/access-log.awk < /var/log/traefik/access.pipe; sleep 1; done &
      exec traefik --configFile=/etc/traefik/traefik.yaml
    networks:
      pods:
        aliases:
        - traefik.traefik
        - traefik.traefik.svc
        - traefik.traefik.svc.cluster.local
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    configs:
    - source: traefik-0
      target: /etc/traefik/traefik.yaml
      mode: 420
    - source: traefik-1
      target: /etc/traefik/dynamic/routes.yaml
      mode: 420
    - source: traefik-2
      target: /etc/traefik/dynamic/certificate.yaml
      mode: 420
    - source: traefik-3
      target: /etc/traefik/access-log.awk
      mode: 420
    ports:
    - 127.0.0.1::8443
    - 127.0.0.1::8000
    - 127.0.0.1::8080
    volumes:
    - traefik-shared:/var/log/traefik
    mem_limit: 268435456b
    memswap_limit: 268435456b
    healthcheck:
      test:
      - CMD
      - sh
      - -c
      - busybox wget -qO- http://127.0.0.1:8080/ping >/dev/null
      start_period: 5s
      interval: 10s
      retries: 10
    stop_grace_period: 30s
    depends_on:
      api-gateway:
        condition: service_started
    dns_search:
    - traefik.svc.cluster.local
    - svc.cluster.local
    - cluster.local
    labels:
      sim.environment: development
      sim.resolved-image: '{"component": "traefik", "documented": "traefik:v3.7.15", "software": "traefik", "version": "3.7.15",
        "fidelity": "documented", "reason": ""}'
  minio-setup:
    image: sim/service:latest
    entrypoint:
    - python3
    - -m
    - sim.services.framework.bucket_setup
    - /etc/sim/buckets.json
    networks:
    - pods
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    restart: 'no'
    depends_on:
      minio:
        condition: service_started
    configs:
    - source: minio-setup-0
      target: /etc/sim/buckets.json
      mode: 420
  rabbitmq-cluster-setup:
    image: rabbitmq:3.12-management
    entrypoint:
    - sh
    - -c
    - |
      (umask 077; printf %s "$$COOKIE" > "$$HOME/.erlang.cookie")
      until rabbitmqctl --longnames --node rabbit@rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging await_online_nodes 3 > /dev/null 2>&1; do
        echo "waiting for 3 nodes"; sleep 2
      done
      for node in rabbit@rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging rabbit@rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging rabbit@rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging; do rabbitmqctl --longnames --node "$$node" await_startup || exit 1; done
      for node in rabbit@rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging rabbit@rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging rabbit@rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging; do
        while said=$$(rabbitmq-queues --longnames --node rabbit@rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging grow "$$node" all) || true; echo "$$said"
          echo "$$said" | grep -qi error; do sleep 1; done
      done
    networks:
    - pods
    security_opt:
    - no-new-privileges:true
    ulimits:
      nofile: ${OPEN_FILES:-16384}
    cap_drop:
    - ALL
    restart: 'no'
    depends_on:
      rabbitmq-cluster-server-0:
        condition: service_started
      rabbitmq-cluster-server-1:
        condition: service_started
      rabbitmq-cluster-server-2:
        condition: service_started
    environment:
      COOKIE: ${RABBITMQ_ERLANG_COOKIE:?run sim render compose}
      HOME: /tmp
networks:
  pods:
    driver: bridge
    ipam:
      config:
      - subnet: ${POD_SUBNET:-10.214.0.0/24}
        gateway: ${POD_GATEWAY:-10.214.0.1}
configs:
  rabbitmq-cluster-server-0-0:
    content: |
      heartbeat = 60
      frame_max = 131072
      channel_max = 2047
      queue_master_locator = min-masters
      vm_memory_high_watermark.relative = 0.8
      disk_free_limit.relative = 2.0
      cluster_partition_handling = autoheal
      cluster_formation.peer_discovery_backend = classic_config
      cluster_formation.classic_config.nodes.1 = rabbit@rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging
      cluster_formation.classic_config.nodes.2 = rabbit@rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging
      cluster_formation.classic_config.nodes.3 = rabbit@rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging
      definitions.import_backend = local_filesystem
      definitions.local.path = /etc/rabbitmq/definitions.json
      definitions.skip_if_unchanged = true
      cluster_name = rabbitmq-cluster
      loopback_users.guest = true
      log.console = true
      log.console.level = info
      log.console.use_colors = off
      log.file = false
      total_memory_available_override_value = 2147483648
  rabbitmq-cluster-server-0-1:
    content: |
      [rabbitmq_management,rabbitmq_prometheus,rabbitmq_peer_discovery_k8s,rabbitmq_federation,rabbitmq_shovel].
  rabbitmq-cluster-server-0-2:
    content: |
      {
       "vhosts": [
        {
         "name": "e-commerce",
         "default_queue_type": "quorum",
         "metadata": {
          "default_queue_type": "quorum"
         }
        }
       ],
       "users": [
        {
         "name": "operator",
         "password": "${RABBITMQ_ADMIN_PASSWORD:?run sim render compose}",
         "tags": [
          "administrator"
         ]
        },
        {
         "name": "ecommerce",
         "password": "${RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "api-gateway",
         "password": "${API_GATEWAY_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "auth-service",
         "password": "${AUTH_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "products-service",
         "password": "${PRODUCTS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "baskets-service",
         "password": "${BASKETS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "orders-service",
         "password": "${ORDERS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "deliveries-service",
         "password": "${DELIVERIES_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "addresses-service",
         "password": "${ADDRESSES_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "websites-service",
         "password": "${WEBSITES_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "payments-service",
         "password": "${PAYMENTS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "sav-service",
         "password": "${SAV_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "contacts-service",
         "password": "${CONTACTS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "newsletters-service",
         "password": "${NEWSLETTERS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "questions-service",
         "password": "${QUESTIONS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "messages-broker-service",
         "password": "${MESSAGES_BROKER_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        }
       ],
       "permissions": [
        {
         "user": "operator",
         "vhost": "e-commerce",
         "configure": ".*",
         "write": ".*",
         "read": ".*"
        },
        {
         "user": "ecommerce",
         "vhost": "e-commerce",
         "configure": ".*",
         "write": ".*",
         "read": ".*"
        },
        {
         "user": "api-gateway",
         "vhost": "e-commerce",
         "configure": "^(api\\-gateway\\-(\\d+|[a-z0-9]+-[a-z0-9]{5})\\.broadcasts)$$",
         "write": "^(api\\-gateway\\-(\\d+|[a-z0-9]+-[a-z0-9]{5})\\.broadcasts|ecommerce\\.direct)$$",
         "read": "^(api\\-gateway\\-(\\d+|[a-z0-9]+-[a-z0-9]{5})\\.broadcasts|ecommerce\\.fanout)$$"
        },
        {
         "user": "auth-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.fanout|ecommerce\\.topic)$$",
         "read": "^(auth\\-service|auth\\-service\\.events)$$"
        },
        {
         "user": "products-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.topic)$$",
         "read": "^(products\\-service|products\\-service\\.events)$$"
        },
        {
         "user": "baskets-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.direct|ecommerce\\.topic)$$",
         "read": "^(baskets\\-service|baskets\\-service\\.events)$$"
        },
        {
         "user": "orders-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.direct|ecommerce\\.headers|ecommerce\\.topic)$$",
         "read": "^(orders\\-service|orders\\-service\\.events)$$"
        },
        {
         "user": "deliveries-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.topic)$$",
         "read": "^(deliveries\\-service|deliveries\\-service\\.events)$$"
        },
        {
         "user": "addresses-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default)$$",
         "read": "^(addresses\\-service|addresses\\-service\\.events)$$"
        },
        {
         "user": "websites-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.fanout)$$",
         "read": "^(websites\\-service|websites\\-service\\.events)$$"
        },
        {
         "user": "payments-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default)$$",
         "read": "^(payments\\-service|payments\\-service\\.events)$$"
        },
        {
         "user": "sav-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.headers)$$",
         "read": "^(sav\\-service|sav\\-service\\.events)$$"
        },
        {
         "user": "contacts-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.headers)$$",
         "read": "^(contacts\\-service|contacts\\-service\\.events)$$"
        },
        {
         "user": "newsletters-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.topic)$$",
         "read": "^(newsletters\\-service|newsletters\\-service\\.events)$$"
        },
        {
         "user": "questions-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default)$$",
         "read": "^(questions\\-service|questions\\-service\\.events)$$"
        },
        {
         "user": "messages-broker-service",
         "vhost": "e-commerce",
         "configure": "^((api-gateway|auth-service|products-service|baskets-service|orders-service|deliveries-service|addresses-service|websites-service|payments-service|sav-service|contacts-service|newsletters-service|questions-service|messages-broker-service)(\\.events|\\.dead-letter)?|ecommerce\\.dead-letter\\.queue|ecommerce\\.direct|ecommerce\\.topic|ecommerce\\.fanout|ecommerce\\.headers|ecommerce\\.dead-letter|ecommerce\\.dead-letter\\.unclaimed)$$",
         "write": "^(amq\\.default|(api-gateway|auth-service|products-service|baskets-service|orders-service|deliveries-service|addresses-service|websites-service|payments-service|sav-service|contacts-service|newsletters-service|questions-service|messages-broker-service)(\\.events|\\.dead-letter)?|ecommerce\\.dead-letter\\.queue|ecommerce\\.direct|ecommerce\\.topic|ecommerce\\.fanout|ecommerce\\.headers|ecommerce\\.dead-letter|ecommerce\\.dead-letter\\.unclaimed)$$",
         "read": "^((api-gateway|auth-service|products-service|baskets-service|orders-service|deliveries-service|addresses-service|websites-service|payments-service|sav-service|contacts-service|newsletters-service|questions-service|messages-broker-service)(\\.events|\\.dead-letter)?|ecommerce\\.dead-letter\\.queue|ecommerce\\.direct|ecommerce\\.topic|ecommerce\\.fanout|ecommerce\\.headers|ecommerce\\.dead-letter|ecommerce\\.dead-letter\\.unclaimed)$$"
        }
       ],
       "exchanges": [
        {
         "name": "ecommerce.direct",
         "vhost": "e-commerce",
         "type": "direct",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        },
        {
         "name": "ecommerce.topic",
         "vhost": "e-commerce",
         "type": "topic",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        },
        {
         "name": "ecommerce.fanout",
         "vhost": "e-commerce",
         "type": "fanout",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        },
        {
         "name": "ecommerce.headers",
         "vhost": "e-commerce",
         "type": "headers",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        },
        {
         "name": "ecommerce.dead-letter",
         "vhost": "e-commerce",
         "type": "direct",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {
          "alternate-exchange": "ecommerce.dead-letter.unclaimed"
         }
        },
        {
         "name": "ecommerce.dead-letter.unclaimed",
         "vhost": "e-commerce",
         "type": "fanout",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        }
       ],
       "queues": [
        {
         "name": "ecommerce.dead-letter.queue",
         "vhost": "e-commerce",
         "durable": true,
         "auto_delete": false,
         "arguments": {
          "x-queue-type": "quorum"
         }
        }
       ],
       "bindings": [
        {
         "source": "ecommerce.dead-letter.unclaimed",
         "vhost": "e-commerce",
         "destination": "ecommerce.dead-letter.queue",
         "destination_type": "queue",
         "routing_key": "",
         "arguments": {}
        }
       ],
       "policies": [
        {
         "name": "dead-letter",
         "vhost": "e-commerce",
         "pattern": "^(?!ecommerce\\.dead-letter\\.queue$$|.*\\.dead-letter$$).*",
         "apply-to": "queues",
         "priority": 0,
         "definition": {
          "dead-letter-exchange": "ecommerce.dead-letter",
          "message-ttl": 86400000
         }
        },
        {
         "name": "dead-letter-at-least-once",
         "vhost": "e-commerce",
         "pattern": "^(auth-service|products-service|baskets-service|orders-service|deliveries-service|addresses-service|websites-service|payments-service|sav-service|contacts-service|newsletters-service|questions-service|messages-broker-service)(\\.events)?$$",
         "apply-to": "quorum_queues",
         "priority": 1,
         "definition": {
          "dead-letter-exchange": "ecommerce.dead-letter",
          "message-ttl": 86400000,
          "dead-letter-strategy": "at-least-once",
          "overflow": "reject-publish"
         }
        },
        {
         "name": "dead-letters-are-kept",
         "vhost": "e-commerce",
         "pattern": "^(ecommerce\\.dead-letter\\.queue$$|.*\\.dead-letter$$)",
         "apply-to": "quorum_queues",
         "priority": 0,
         "definition": {
          "delivery-limit": 1000000000
         }
        }
       ]
      }
  rabbitmq-cluster-server-0-3:
    content: |
      %% Run by file:eval before the broker boots. To find its boot steps, RabbitMQ loads every module of every application
      %% that it needs, one by one, and each load walks the tables of all code. Loading the same modules in batches takes
      %% 40 % off a start. Larger batches would leave memory behind. What fails here is loaded later, as usual.
      Needed = fun
          Walk([], Found) -> Found;
          Walk([App | Rest], Found) when is_map_key(App, Found) -> Walk(Rest, Found);
          Walk([App | Rest], Found) ->
              try
                  Folder = filename:join(code:lib_dir(App), "ebin"),
                  {ok, [{application, App, Keys}]} = file:consult(filename:join(Folder, atom_to_list(App) ++ ".app")),
                  {proplists:get_value(applications, Keys, []), [{M, Folder} || M <- proplists:get_value(modules, Keys)]}
              of {Others, Modules} -> Walk(Others ++ Rest, Found#{App => Modules})
              catch _:_ -> Walk(Rest, Found)
              end
      end,
      Read = fun(Module, Folder) ->
          File = Folder ++ "/" ++ atom_to_list(Module) ++ ".beam",
          {ok, Code} = prim_file:read_file(File),
          {Module, File, Code}
      end,
      %% This is most of a start's CPU time, and the broker logs nothing before it ends. Where other processes leave a
      %% twentieth of a core, that silence lasts minutes, and would look like a node that hangs.
      Report = fun(Module, ReportedAt) ->
          Now = erlang:monotonic_time(second),
          case Now - ReportedAt >= 10 of
              true -> io:format("Still loading code, now ~s~n", [Module]), Now;
              false -> ReportedAt
          end
      end,
      Load = fun
          Batches([], _) -> ok;
          Batches([{Next, _} | _] = Modules, ReportedAt) ->
              {Batch, Rest} = lists:split(min(10, length(Modules)), Modules),
              {_, Ended} = spawn_monitor(fun() ->
                  ok =:= (catch code:atomic_load([Read(M, Folder) || {M, Folder} <- Batch, not erlang:module_loaded(M)]))
                      orelse code:ensure_modules_loaded([M || {M, _} <- Batch])
              end),
              receive {'DOWN', Ended, _, _, _} -> Batches(Rest, Report(Next, ReportedAt)) end
      end,
      Plugins = case file:consult(os:getenv("RABBITMQ_ENABLED_PLUGINS_FILE", "/etc/rabbitmq/enabled_plugins")) of
          {ok, [Enabled]} when is_list(Enabled) -> Enabled;
          _ -> []
      end,
      %% Code from other folders may replace the release's own.
      (os:getenv("RABBITMQ_PLUGINS_DIR", "") ++ os:getenv("RABBITMQ_SERVER_CODE_PATH", "") =:= "")
          andalso Load(lists:append(maps:values(Needed([rabbit, mnesia | Plugins], #{}))), erlang:monotonic_time(second)).
  rabbitmq-cluster-server-1-0:
    content: |
      heartbeat = 60
      frame_max = 131072
      channel_max = 2047
      queue_master_locator = min-masters
      vm_memory_high_watermark.relative = 0.8
      disk_free_limit.relative = 2.0
      cluster_partition_handling = autoheal
      cluster_formation.peer_discovery_backend = classic_config
      cluster_formation.classic_config.nodes.1 = rabbit@rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging
      cluster_formation.classic_config.nodes.2 = rabbit@rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging
      cluster_formation.classic_config.nodes.3 = rabbit@rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging
      definitions.import_backend = local_filesystem
      definitions.local.path = /etc/rabbitmq/definitions.json
      definitions.skip_if_unchanged = true
      cluster_name = rabbitmq-cluster
      loopback_users.guest = true
      log.console = true
      log.console.level = info
      log.console.use_colors = off
      log.file = false
      total_memory_available_override_value = 2147483648
  rabbitmq-cluster-server-1-1:
    content: |
      [rabbitmq_management,rabbitmq_prometheus,rabbitmq_peer_discovery_k8s,rabbitmq_federation,rabbitmq_shovel].
  rabbitmq-cluster-server-1-2:
    content: |
      {
       "vhosts": [
        {
         "name": "e-commerce",
         "default_queue_type": "quorum",
         "metadata": {
          "default_queue_type": "quorum"
         }
        }
       ],
       "users": [
        {
         "name": "operator",
         "password": "${RABBITMQ_ADMIN_PASSWORD:?run sim render compose}",
         "tags": [
          "administrator"
         ]
        },
        {
         "name": "ecommerce",
         "password": "${RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "api-gateway",
         "password": "${API_GATEWAY_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "auth-service",
         "password": "${AUTH_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "products-service",
         "password": "${PRODUCTS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "baskets-service",
         "password": "${BASKETS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "orders-service",
         "password": "${ORDERS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "deliveries-service",
         "password": "${DELIVERIES_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "addresses-service",
         "password": "${ADDRESSES_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "websites-service",
         "password": "${WEBSITES_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "payments-service",
         "password": "${PAYMENTS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "sav-service",
         "password": "${SAV_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "contacts-service",
         "password": "${CONTACTS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "newsletters-service",
         "password": "${NEWSLETTERS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "questions-service",
         "password": "${QUESTIONS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "messages-broker-service",
         "password": "${MESSAGES_BROKER_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        }
       ],
       "permissions": [
        {
         "user": "operator",
         "vhost": "e-commerce",
         "configure": ".*",
         "write": ".*",
         "read": ".*"
        },
        {
         "user": "ecommerce",
         "vhost": "e-commerce",
         "configure": ".*",
         "write": ".*",
         "read": ".*"
        },
        {
         "user": "api-gateway",
         "vhost": "e-commerce",
         "configure": "^(api\\-gateway\\-(\\d+|[a-z0-9]+-[a-z0-9]{5})\\.broadcasts)$$",
         "write": "^(api\\-gateway\\-(\\d+|[a-z0-9]+-[a-z0-9]{5})\\.broadcasts|ecommerce\\.direct)$$",
         "read": "^(api\\-gateway\\-(\\d+|[a-z0-9]+-[a-z0-9]{5})\\.broadcasts|ecommerce\\.fanout)$$"
        },
        {
         "user": "auth-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.fanout|ecommerce\\.topic)$$",
         "read": "^(auth\\-service|auth\\-service\\.events)$$"
        },
        {
         "user": "products-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.topic)$$",
         "read": "^(products\\-service|products\\-service\\.events)$$"
        },
        {
         "user": "baskets-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.direct|ecommerce\\.topic)$$",
         "read": "^(baskets\\-service|baskets\\-service\\.events)$$"
        },
        {
         "user": "orders-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.direct|ecommerce\\.headers|ecommerce\\.topic)$$",
         "read": "^(orders\\-service|orders\\-service\\.events)$$"
        },
        {
         "user": "deliveries-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.topic)$$",
         "read": "^(deliveries\\-service|deliveries\\-service\\.events)$$"
        },
        {
         "user": "addresses-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default)$$",
         "read": "^(addresses\\-service|addresses\\-service\\.events)$$"
        },
        {
         "user": "websites-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.fanout)$$",
         "read": "^(websites\\-service|websites\\-service\\.events)$$"
        },
        {
         "user": "payments-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default)$$",
         "read": "^(payments\\-service|payments\\-service\\.events)$$"
        },
        {
         "user": "sav-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.headers)$$",
         "read": "^(sav\\-service|sav\\-service\\.events)$$"
        },
        {
         "user": "contacts-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.headers)$$",
         "read": "^(contacts\\-service|contacts\\-service\\.events)$$"
        },
        {
         "user": "newsletters-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.topic)$$",
         "read": "^(newsletters\\-service|newsletters\\-service\\.events)$$"
        },
        {
         "user": "questions-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default)$$",
         "read": "^(questions\\-service|questions\\-service\\.events)$$"
        },
        {
         "user": "messages-broker-service",
         "vhost": "e-commerce",
         "configure": "^((api-gateway|auth-service|products-service|baskets-service|orders-service|deliveries-service|addresses-service|websites-service|payments-service|sav-service|contacts-service|newsletters-service|questions-service|messages-broker-service)(\\.events|\\.dead-letter)?|ecommerce\\.dead-letter\\.queue|ecommerce\\.direct|ecommerce\\.topic|ecommerce\\.fanout|ecommerce\\.headers|ecommerce\\.dead-letter|ecommerce\\.dead-letter\\.unclaimed)$$",
         "write": "^(amq\\.default|(api-gateway|auth-service|products-service|baskets-service|orders-service|deliveries-service|addresses-service|websites-service|payments-service|sav-service|contacts-service|newsletters-service|questions-service|messages-broker-service)(\\.events|\\.dead-letter)?|ecommerce\\.dead-letter\\.queue|ecommerce\\.direct|ecommerce\\.topic|ecommerce\\.fanout|ecommerce\\.headers|ecommerce\\.dead-letter|ecommerce\\.dead-letter\\.unclaimed)$$",
         "read": "^((api-gateway|auth-service|products-service|baskets-service|orders-service|deliveries-service|addresses-service|websites-service|payments-service|sav-service|contacts-service|newsletters-service|questions-service|messages-broker-service)(\\.events|\\.dead-letter)?|ecommerce\\.dead-letter\\.queue|ecommerce\\.direct|ecommerce\\.topic|ecommerce\\.fanout|ecommerce\\.headers|ecommerce\\.dead-letter|ecommerce\\.dead-letter\\.unclaimed)$$"
        }
       ],
       "exchanges": [
        {
         "name": "ecommerce.direct",
         "vhost": "e-commerce",
         "type": "direct",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        },
        {
         "name": "ecommerce.topic",
         "vhost": "e-commerce",
         "type": "topic",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        },
        {
         "name": "ecommerce.fanout",
         "vhost": "e-commerce",
         "type": "fanout",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        },
        {
         "name": "ecommerce.headers",
         "vhost": "e-commerce",
         "type": "headers",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        },
        {
         "name": "ecommerce.dead-letter",
         "vhost": "e-commerce",
         "type": "direct",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {
          "alternate-exchange": "ecommerce.dead-letter.unclaimed"
         }
        },
        {
         "name": "ecommerce.dead-letter.unclaimed",
         "vhost": "e-commerce",
         "type": "fanout",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        }
       ],
       "queues": [
        {
         "name": "ecommerce.dead-letter.queue",
         "vhost": "e-commerce",
         "durable": true,
         "auto_delete": false,
         "arguments": {
          "x-queue-type": "quorum"
         }
        }
       ],
       "bindings": [
        {
         "source": "ecommerce.dead-letter.unclaimed",
         "vhost": "e-commerce",
         "destination": "ecommerce.dead-letter.queue",
         "destination_type": "queue",
         "routing_key": "",
         "arguments": {}
        }
       ],
       "policies": [
        {
         "name": "dead-letter",
         "vhost": "e-commerce",
         "pattern": "^(?!ecommerce\\.dead-letter\\.queue$$|.*\\.dead-letter$$).*",
         "apply-to": "queues",
         "priority": 0,
         "definition": {
          "dead-letter-exchange": "ecommerce.dead-letter",
          "message-ttl": 86400000
         }
        },
        {
         "name": "dead-letter-at-least-once",
         "vhost": "e-commerce",
         "pattern": "^(auth-service|products-service|baskets-service|orders-service|deliveries-service|addresses-service|websites-service|payments-service|sav-service|contacts-service|newsletters-service|questions-service|messages-broker-service)(\\.events)?$$",
         "apply-to": "quorum_queues",
         "priority": 1,
         "definition": {
          "dead-letter-exchange": "ecommerce.dead-letter",
          "message-ttl": 86400000,
          "dead-letter-strategy": "at-least-once",
          "overflow": "reject-publish"
         }
        },
        {
         "name": "dead-letters-are-kept",
         "vhost": "e-commerce",
         "pattern": "^(ecommerce\\.dead-letter\\.queue$$|.*\\.dead-letter$$)",
         "apply-to": "quorum_queues",
         "priority": 0,
         "definition": {
          "delivery-limit": 1000000000
         }
        }
       ]
      }
  rabbitmq-cluster-server-1-3:
    content: |
      %% Run by file:eval before the broker boots. To find its boot steps, RabbitMQ loads every module of every application
      %% that it needs, one by one, and each load walks the tables of all code. Loading the same modules in batches takes
      %% 40 % off a start. Larger batches would leave memory behind. What fails here is loaded later, as usual.
      Needed = fun
          Walk([], Found) -> Found;
          Walk([App | Rest], Found) when is_map_key(App, Found) -> Walk(Rest, Found);
          Walk([App | Rest], Found) ->
              try
                  Folder = filename:join(code:lib_dir(App), "ebin"),
                  {ok, [{application, App, Keys}]} = file:consult(filename:join(Folder, atom_to_list(App) ++ ".app")),
                  {proplists:get_value(applications, Keys, []), [{M, Folder} || M <- proplists:get_value(modules, Keys)]}
              of {Others, Modules} -> Walk(Others ++ Rest, Found#{App => Modules})
              catch _:_ -> Walk(Rest, Found)
              end
      end,
      Read = fun(Module, Folder) ->
          File = Folder ++ "/" ++ atom_to_list(Module) ++ ".beam",
          {ok, Code} = prim_file:read_file(File),
          {Module, File, Code}
      end,
      %% This is most of a start's CPU time, and the broker logs nothing before it ends. Where other processes leave a
      %% twentieth of a core, that silence lasts minutes, and would look like a node that hangs.
      Report = fun(Module, ReportedAt) ->
          Now = erlang:monotonic_time(second),
          case Now - ReportedAt >= 10 of
              true -> io:format("Still loading code, now ~s~n", [Module]), Now;
              false -> ReportedAt
          end
      end,
      Load = fun
          Batches([], _) -> ok;
          Batches([{Next, _} | _] = Modules, ReportedAt) ->
              {Batch, Rest} = lists:split(min(10, length(Modules)), Modules),
              {_, Ended} = spawn_monitor(fun() ->
                  ok =:= (catch code:atomic_load([Read(M, Folder) || {M, Folder} <- Batch, not erlang:module_loaded(M)]))
                      orelse code:ensure_modules_loaded([M || {M, _} <- Batch])
              end),
              receive {'DOWN', Ended, _, _, _} -> Batches(Rest, Report(Next, ReportedAt)) end
      end,
      Plugins = case file:consult(os:getenv("RABBITMQ_ENABLED_PLUGINS_FILE", "/etc/rabbitmq/enabled_plugins")) of
          {ok, [Enabled]} when is_list(Enabled) -> Enabled;
          _ -> []
      end,
      %% Code from other folders may replace the release's own.
      (os:getenv("RABBITMQ_PLUGINS_DIR", "") ++ os:getenv("RABBITMQ_SERVER_CODE_PATH", "") =:= "")
          andalso Load(lists:append(maps:values(Needed([rabbit, mnesia | Plugins], #{}))), erlang:monotonic_time(second)).
  rabbitmq-cluster-server-2-0:
    content: |
      heartbeat = 60
      frame_max = 131072
      channel_max = 2047
      queue_master_locator = min-masters
      vm_memory_high_watermark.relative = 0.8
      disk_free_limit.relative = 2.0
      cluster_partition_handling = autoheal
      cluster_formation.peer_discovery_backend = classic_config
      cluster_formation.classic_config.nodes.1 = rabbit@rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging
      cluster_formation.classic_config.nodes.2 = rabbit@rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging
      cluster_formation.classic_config.nodes.3 = rabbit@rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging
      definitions.import_backend = local_filesystem
      definitions.local.path = /etc/rabbitmq/definitions.json
      definitions.skip_if_unchanged = true
      cluster_name = rabbitmq-cluster
      loopback_users.guest = true
      log.console = true
      log.console.level = info
      log.console.use_colors = off
      log.file = false
      total_memory_available_override_value = 2147483648
  rabbitmq-cluster-server-2-1:
    content: |
      [rabbitmq_management,rabbitmq_prometheus,rabbitmq_peer_discovery_k8s,rabbitmq_federation,rabbitmq_shovel].
  rabbitmq-cluster-server-2-2:
    content: |
      {
       "vhosts": [
        {
         "name": "e-commerce",
         "default_queue_type": "quorum",
         "metadata": {
          "default_queue_type": "quorum"
         }
        }
       ],
       "users": [
        {
         "name": "operator",
         "password": "${RABBITMQ_ADMIN_PASSWORD:?run sim render compose}",
         "tags": [
          "administrator"
         ]
        },
        {
         "name": "ecommerce",
         "password": "${RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "api-gateway",
         "password": "${API_GATEWAY_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "auth-service",
         "password": "${AUTH_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "products-service",
         "password": "${PRODUCTS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "baskets-service",
         "password": "${BASKETS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "orders-service",
         "password": "${ORDERS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "deliveries-service",
         "password": "${DELIVERIES_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "addresses-service",
         "password": "${ADDRESSES_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "websites-service",
         "password": "${WEBSITES_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "payments-service",
         "password": "${PAYMENTS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "sav-service",
         "password": "${SAV_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "contacts-service",
         "password": "${CONTACTS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "newsletters-service",
         "password": "${NEWSLETTERS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "questions-service",
         "password": "${QUESTIONS_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        },
        {
         "name": "messages-broker-service",
         "password": "${MESSAGES_BROKER_SERVICE_RABBITMQ_PASSWORD:?run sim render compose}",
         "tags": []
        }
       ],
       "permissions": [
        {
         "user": "operator",
         "vhost": "e-commerce",
         "configure": ".*",
         "write": ".*",
         "read": ".*"
        },
        {
         "user": "ecommerce",
         "vhost": "e-commerce",
         "configure": ".*",
         "write": ".*",
         "read": ".*"
        },
        {
         "user": "api-gateway",
         "vhost": "e-commerce",
         "configure": "^(api\\-gateway\\-(\\d+|[a-z0-9]+-[a-z0-9]{5})\\.broadcasts)$$",
         "write": "^(api\\-gateway\\-(\\d+|[a-z0-9]+-[a-z0-9]{5})\\.broadcasts|ecommerce\\.direct)$$",
         "read": "^(api\\-gateway\\-(\\d+|[a-z0-9]+-[a-z0-9]{5})\\.broadcasts|ecommerce\\.fanout)$$"
        },
        {
         "user": "auth-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.fanout|ecommerce\\.topic)$$",
         "read": "^(auth\\-service|auth\\-service\\.events)$$"
        },
        {
         "user": "products-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.topic)$$",
         "read": "^(products\\-service|products\\-service\\.events)$$"
        },
        {
         "user": "baskets-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.direct|ecommerce\\.topic)$$",
         "read": "^(baskets\\-service|baskets\\-service\\.events)$$"
        },
        {
         "user": "orders-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.direct|ecommerce\\.headers|ecommerce\\.topic)$$",
         "read": "^(orders\\-service|orders\\-service\\.events)$$"
        },
        {
         "user": "deliveries-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.topic)$$",
         "read": "^(deliveries\\-service|deliveries\\-service\\.events)$$"
        },
        {
         "user": "addresses-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default)$$",
         "read": "^(addresses\\-service|addresses\\-service\\.events)$$"
        },
        {
         "user": "websites-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.fanout)$$",
         "read": "^(websites\\-service|websites\\-service\\.events)$$"
        },
        {
         "user": "payments-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default)$$",
         "read": "^(payments\\-service|payments\\-service\\.events)$$"
        },
        {
         "user": "sav-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.headers)$$",
         "read": "^(sav\\-service|sav\\-service\\.events)$$"
        },
        {
         "user": "contacts-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.headers)$$",
         "read": "^(contacts\\-service|contacts\\-service\\.events)$$"
        },
        {
         "user": "newsletters-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default|ecommerce\\.topic)$$",
         "read": "^(newsletters\\-service|newsletters\\-service\\.events)$$"
        },
        {
         "user": "questions-service",
         "vhost": "e-commerce",
         "configure": "^$$",
         "write": "^(amq\\.default)$$",
         "read": "^(questions\\-service|questions\\-service\\.events)$$"
        },
        {
         "user": "messages-broker-service",
         "vhost": "e-commerce",
         "configure": "^((api-gateway|auth-service|products-service|baskets-service|orders-service|deliveries-service|addresses-service|websites-service|payments-service|sav-service|contacts-service|newsletters-service|questions-service|messages-broker-service)(\\.events|\\.dead-letter)?|ecommerce\\.dead-letter\\.queue|ecommerce\\.direct|ecommerce\\.topic|ecommerce\\.fanout|ecommerce\\.headers|ecommerce\\.dead-letter|ecommerce\\.dead-letter\\.unclaimed)$$",
         "write": "^(amq\\.default|(api-gateway|auth-service|products-service|baskets-service|orders-service|deliveries-service|addresses-service|websites-service|payments-service|sav-service|contacts-service|newsletters-service|questions-service|messages-broker-service)(\\.events|\\.dead-letter)?|ecommerce\\.dead-letter\\.queue|ecommerce\\.direct|ecommerce\\.topic|ecommerce\\.fanout|ecommerce\\.headers|ecommerce\\.dead-letter|ecommerce\\.dead-letter\\.unclaimed)$$",
         "read": "^((api-gateway|auth-service|products-service|baskets-service|orders-service|deliveries-service|addresses-service|websites-service|payments-service|sav-service|contacts-service|newsletters-service|questions-service|messages-broker-service)(\\.events|\\.dead-letter)?|ecommerce\\.dead-letter\\.queue|ecommerce\\.direct|ecommerce\\.topic|ecommerce\\.fanout|ecommerce\\.headers|ecommerce\\.dead-letter|ecommerce\\.dead-letter\\.unclaimed)$$"
        }
       ],
       "exchanges": [
        {
         "name": "ecommerce.direct",
         "vhost": "e-commerce",
         "type": "direct",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        },
        {
         "name": "ecommerce.topic",
         "vhost": "e-commerce",
         "type": "topic",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        },
        {
         "name": "ecommerce.fanout",
         "vhost": "e-commerce",
         "type": "fanout",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        },
        {
         "name": "ecommerce.headers",
         "vhost": "e-commerce",
         "type": "headers",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        },
        {
         "name": "ecommerce.dead-letter",
         "vhost": "e-commerce",
         "type": "direct",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {
          "alternate-exchange": "ecommerce.dead-letter.unclaimed"
         }
        },
        {
         "name": "ecommerce.dead-letter.unclaimed",
         "vhost": "e-commerce",
         "type": "fanout",
         "durable": true,
         "auto_delete": false,
         "internal": false,
         "arguments": {}
        }
       ],
       "queues": [
        {
         "name": "ecommerce.dead-letter.queue",
         "vhost": "e-commerce",
         "durable": true,
         "auto_delete": false,
         "arguments": {
          "x-queue-type": "quorum"
         }
        }
       ],
       "bindings": [
        {
         "source": "ecommerce.dead-letter.unclaimed",
         "vhost": "e-commerce",
         "destination": "ecommerce.dead-letter.queue",
         "destination_type": "queue",
         "routing_key": "",
         "arguments": {}
        }
       ],
       "policies": [
        {
         "name": "dead-letter",
         "vhost": "e-commerce",
         "pattern": "^(?!ecommerce\\.dead-letter\\.queue$$|.*\\.dead-letter$$).*",
         "apply-to": "queues",
         "priority": 0,
         "definition": {
          "dead-letter-exchange": "ecommerce.dead-letter",
          "message-ttl": 86400000
         }
        },
        {
         "name": "dead-letter-at-least-once",
         "vhost": "e-commerce",
         "pattern": "^(auth-service|products-service|baskets-service|orders-service|deliveries-service|addresses-service|websites-service|payments-service|sav-service|contacts-service|newsletters-service|questions-service|messages-broker-service)(\\.events)?$$",
         "apply-to": "quorum_queues",
         "priority": 1,
         "definition": {
          "dead-letter-exchange": "ecommerce.dead-letter",
          "message-ttl": 86400000,
          "dead-letter-strategy": "at-least-once",
          "overflow": "reject-publish"
         }
        },
        {
         "name": "dead-letters-are-kept",
         "vhost": "e-commerce",
         "pattern": "^(ecommerce\\.dead-letter\\.queue$$|.*\\.dead-letter$$)",
         "apply-to": "quorum_queues",
         "priority": 0,
         "definition": {
          "delivery-limit": 1000000000
         }
        }
       ]
      }
  rabbitmq-cluster-server-2-3:
    content: |
      %% Run by file:eval before the broker boots. To find its boot steps, RabbitMQ loads every module of every application
      %% that it needs, one by one, and each load walks the tables of all code. Loading the same modules in batches takes
      %% 40 % off a start. Larger batches would leave memory behind. What fails here is loaded later, as usual.
      Needed = fun
          Walk([], Found) -> Found;
          Walk([App | Rest], Found) when is_map_key(App, Found) -> Walk(Rest, Found);
          Walk([App | Rest], Found) ->
              try
                  Folder = filename:join(code:lib_dir(App), "ebin"),
                  {ok, [{application, App, Keys}]} = file:consult(filename:join(Folder, atom_to_list(App) ++ ".app")),
                  {proplists:get_value(applications, Keys, []), [{M, Folder} || M <- proplists:get_value(modules, Keys)]}
              of {Others, Modules} -> Walk(Others ++ Rest, Found#{App => Modules})
              catch _:_ -> Walk(Rest, Found)
              end
      end,
      Read = fun(Module, Folder) ->
          File = Folder ++ "/" ++ atom_to_list(Module) ++ ".beam",
          {ok, Code} = prim_file:read_file(File),
          {Module, File, Code}
      end,
      %% This is most of a start's CPU time, and the broker logs nothing before it ends. Where other processes leave a
      %% twentieth of a core, that silence lasts minutes, and would look like a node that hangs.
      Report = fun(Module, ReportedAt) ->
          Now = erlang:monotonic_time(second),
          case Now - ReportedAt >= 10 of
              true -> io:format("Still loading code, now ~s~n", [Module]), Now;
              false -> ReportedAt
          end
      end,
      Load = fun
          Batches([], _) -> ok;
          Batches([{Next, _} | _] = Modules, ReportedAt) ->
              {Batch, Rest} = lists:split(min(10, length(Modules)), Modules),
              {_, Ended} = spawn_monitor(fun() ->
                  ok =:= (catch code:atomic_load([Read(M, Folder) || {M, Folder} <- Batch, not erlang:module_loaded(M)]))
                      orelse code:ensure_modules_loaded([M || {M, _} <- Batch])
              end),
              receive {'DOWN', Ended, _, _, _} -> Batches(Rest, Report(Next, ReportedAt)) end
      end,
      Plugins = case file:consult(os:getenv("RABBITMQ_ENABLED_PLUGINS_FILE", "/etc/rabbitmq/enabled_plugins")) of
          {ok, [Enabled]} when is_list(Enabled) -> Enabled;
          _ -> []
      end,
      %% Code from other folders may replace the release's own.
      (os:getenv("RABBITMQ_PLUGINS_DIR", "") ++ os:getenv("RABBITMQ_SERVER_CODE_PATH", "") =:= "")
          andalso Load(lists:append(maps:values(Needed([rabbit, mnesia | Plugins], #{}))), erlang:monotonic_time(second)).
  addresses-service-mysql-0:
    content: |
      ALTER USER 'root'@'localhost' IDENTIFIED BY '${ADDRESSES_SERVICE_MYSQL_ROOT_PASSWORD:?run sim render compose}';
      SET SESSION collation_server = @@GLOBAL.collation_server;
      CREATE DATABASE IF NOT EXISTS `addresses_db`;
      CREATE USER IF NOT EXISTS 'addresses_user'@'%' IDENTIFIED BY '${ADDRESSES_SERVICE_MYSQL_PASSWORD:?run sim render compose}';
      GRANT ALL PRIVILEGES ON `addresses_db`.* TO 'addresses_user'@'%';
      CREATE USER IF NOT EXISTS 'exporter'@'%' IDENTIFIED BY '${MYSQL_EXPORTER_PASSWORD:?run sim render compose}';
      GRANT PROCESS, REPLICATION CLIENT ON *.* TO 'exporter'@'%';
  auth-service-mysql-0:
    content: |
      ALTER USER 'root'@'localhost' IDENTIFIED BY '${AUTH_SERVICE_MYSQL_ROOT_PASSWORD:?run sim render compose}';
      SET SESSION collation_server = @@GLOBAL.collation_server;
      CREATE DATABASE IF NOT EXISTS `auth_db`;
      CREATE USER IF NOT EXISTS 'auth_user'@'%' IDENTIFIED BY '${AUTH_SERVICE_MYSQL_PASSWORD:?run sim render compose}';
      GRANT ALL PRIVILEGES ON `auth_db`.* TO 'auth_user'@'%';
      CREATE USER IF NOT EXISTS 'exporter'@'%' IDENTIFIED BY '${MYSQL_EXPORTER_PASSWORD:?run sim render compose}';
      GRANT PROCESS, REPLICATION CLIENT ON *.* TO 'exporter'@'%';
  baskets-service-mysql-0:
    content: |
      ALTER USER 'root'@'localhost' IDENTIFIED BY '${BASKETS_SERVICE_MYSQL_ROOT_PASSWORD:?run sim render compose}';
      SET SESSION collation_server = @@GLOBAL.collation_server;
      CREATE DATABASE IF NOT EXISTS `baskets_db`;
      CREATE USER IF NOT EXISTS 'baskets_user'@'%' IDENTIFIED BY '${BASKETS_SERVICE_MYSQL_PASSWORD:?run sim render compose}';
      GRANT ALL PRIVILEGES ON `baskets_db`.* TO 'baskets_user'@'%';
      CREATE USER IF NOT EXISTS 'exporter'@'%' IDENTIFIED BY '${MYSQL_EXPORTER_PASSWORD:?run sim render compose}';
      GRANT PROCESS, REPLICATION CLIENT ON *.* TO 'exporter'@'%';
  contacts-service-mysql-0:
    content: |
      ALTER USER 'root'@'localhost' IDENTIFIED BY '${CONTACTS_SERVICE_MYSQL_ROOT_PASSWORD:?run sim render compose}';
      SET SESSION collation_server = @@GLOBAL.collation_server;
      CREATE DATABASE IF NOT EXISTS `contacts_db`;
      CREATE USER IF NOT EXISTS 'contacts_user'@'%' IDENTIFIED BY '${CONTACTS_SERVICE_MYSQL_PASSWORD:?run sim render compose}';
      GRANT ALL PRIVILEGES ON `contacts_db`.* TO 'contacts_user'@'%';
      CREATE USER IF NOT EXISTS 'exporter'@'%' IDENTIFIED BY '${MYSQL_EXPORTER_PASSWORD:?run sim render compose}';
      GRANT PROCESS, REPLICATION CLIENT ON *.* TO 'exporter'@'%';
  deliveries-service-mysql-0:
    content: |
      ALTER USER 'root'@'localhost' IDENTIFIED BY '${DELIVERIES_SERVICE_MYSQL_ROOT_PASSWORD:?run sim render compose}';
      SET SESSION collation_server = @@GLOBAL.collation_server;
      CREATE DATABASE IF NOT EXISTS `deliveries_db`;
      CREATE USER IF NOT EXISTS 'deliveries_user'@'%' IDENTIFIED BY '${DELIVERIES_SERVICE_MYSQL_PASSWORD:?run sim render compose}';
      GRANT ALL PRIVILEGES ON `deliveries_db`.* TO 'deliveries_user'@'%';
      CREATE USER IF NOT EXISTS 'exporter'@'%' IDENTIFIED BY '${MYSQL_EXPORTER_PASSWORD:?run sim render compose}';
      GRANT PROCESS, REPLICATION CLIENT ON *.* TO 'exporter'@'%';
  newsletters-service-mysql-0:
    content: |
      ALTER USER 'root'@'localhost' IDENTIFIED BY '${NEWSLETTERS_SERVICE_MYSQL_ROOT_PASSWORD:?run sim render compose}';
      SET SESSION collation_server = @@GLOBAL.collation_server;
      CREATE DATABASE IF NOT EXISTS `newsletters_db`;
      CREATE USER IF NOT EXISTS 'newsletters_user'@'%' IDENTIFIED BY '${NEWSLETTERS_SERVICE_MYSQL_PASSWORD:?run sim render compose}';
      GRANT ALL PRIVILEGES ON `newsletters_db`.* TO 'newsletters_user'@'%';
      CREATE USER IF NOT EXISTS 'exporter'@'%' IDENTIFIED BY '${MYSQL_EXPORTER_PASSWORD:?run sim render compose}';
      GRANT PROCESS, REPLICATION CLIENT ON *.* TO 'exporter'@'%';
  orders-service-mysql-0:
    content: |
      ALTER USER 'root'@'localhost' IDENTIFIED BY '${ORDERS_SERVICE_MYSQL_ROOT_PASSWORD:?run sim render compose}';
      SET SESSION collation_server = @@GLOBAL.collation_server;
      CREATE DATABASE IF NOT EXISTS `orders_db`;
      CREATE USER IF NOT EXISTS 'orders_user'@'%' IDENTIFIED BY '${ORDERS_SERVICE_MYSQL_PASSWORD:?run sim render compose}';
      GRANT ALL PRIVILEGES ON `orders_db`.* TO 'orders_user'@'%';
      CREATE USER IF NOT EXISTS 'exporter'@'%' IDENTIFIED BY '${MYSQL_EXPORTER_PASSWORD:?run sim render compose}';
      GRANT PROCESS, REPLICATION CLIENT ON *.* TO 'exporter'@'%';
  products-service-mysql-0:
    content: |
      ALTER USER 'root'@'localhost' IDENTIFIED BY '${PRODUCTS_SERVICE_MYSQL_ROOT_PASSWORD:?run sim render compose}';
      SET SESSION collation_server = @@GLOBAL.collation_server;
      CREATE DATABASE IF NOT EXISTS `products_db`;
      CREATE USER IF NOT EXISTS 'products_user'@'%' IDENTIFIED BY '${PRODUCTS_SERVICE_MYSQL_PASSWORD:?run sim render compose}';
      GRANT ALL PRIVILEGES ON `products_db`.* TO 'products_user'@'%';
      CREATE USER IF NOT EXISTS 'exporter'@'%' IDENTIFIED BY '${MYSQL_EXPORTER_PASSWORD:?run sim render compose}';
      GRANT PROCESS, REPLICATION CLIENT ON *.* TO 'exporter'@'%';
  questions-service-mysql-0:
    content: |
      ALTER USER 'root'@'localhost' IDENTIFIED BY '${QUESTIONS_SERVICE_MYSQL_ROOT_PASSWORD:?run sim render compose}';
      SET SESSION collation_server = @@GLOBAL.collation_server;
      CREATE DATABASE IF NOT EXISTS `questions_db`;
      CREATE USER IF NOT EXISTS 'questions_user'@'%' IDENTIFIED BY '${QUESTIONS_SERVICE_MYSQL_PASSWORD:?run sim render compose}';
      GRANT ALL PRIVILEGES ON `questions_db`.* TO 'questions_user'@'%';
      CREATE USER IF NOT EXISTS 'exporter'@'%' IDENTIFIED BY '${MYSQL_EXPORTER_PASSWORD:?run sim render compose}';
      GRANT PROCESS, REPLICATION CLIENT ON *.* TO 'exporter'@'%';
  sav-service-mysql-0:
    content: |
      ALTER USER 'root'@'localhost' IDENTIFIED BY '${SAV_SERVICE_MYSQL_ROOT_PASSWORD:?run sim render compose}';
      SET SESSION collation_server = @@GLOBAL.collation_server;
      CREATE DATABASE IF NOT EXISTS `sav_db`;
      CREATE USER IF NOT EXISTS 'sav_user'@'%' IDENTIFIED BY '${SAV_SERVICE_MYSQL_PASSWORD:?run sim render compose}';
      GRANT ALL PRIVILEGES ON `sav_db`.* TO 'sav_user'@'%';
      CREATE USER IF NOT EXISTS 'exporter'@'%' IDENTIFIED BY '${MYSQL_EXPORTER_PASSWORD:?run sim render compose}';
      GRANT PROCESS, REPLICATION CLIENT ON *.* TO 'exporter'@'%';
  websites-service-mysql-0:
    content: |
      ALTER USER 'root'@'localhost' IDENTIFIED BY '${WEBSITES_SERVICE_MYSQL_ROOT_PASSWORD:?run sim render compose}';
      SET SESSION collation_server = @@GLOBAL.collation_server;
      CREATE DATABASE IF NOT EXISTS `websites_db`;
      CREATE USER IF NOT EXISTS 'websites_user'@'%' IDENTIFIED BY '${WEBSITES_SERVICE_MYSQL_PASSWORD:?run sim render compose}';
      GRANT ALL PRIVILEGES ON `websites_db`.* TO 'websites_user'@'%';
      CREATE USER IF NOT EXISTS 'exporter'@'%' IDENTIFIED BY '${MYSQL_EXPORTER_PASSWORD:?run sim render compose}';
      GRANT PROCESS, REPLICATION CLIENT ON *.* TO 'exporter'@'%';
  prometheus-0-0:
    content: |
      global:
        scrape_interval: 30s
        evaluation_interval: 15s
      rule_files:
      - /etc/prometheus/rules.yml
      alerting:
        alertmanagers:
        - static_configs:
          - targets:
            - alertmanager-0.alertmanager.monitoring.svc.cluster.local:9093
            - alertmanager-1.alertmanager.monitoring.svc.cluster.local:9093
      scrape_configs:
      - job_name: e-commerce-services
        scrape_interval: 30s
        metrics_path: /metrics
        relabel_configs:
        - source_labels:
          - __address__
          regex: ([^.]+)\..*
          target_label: instance
        - source_labels:
          - __address__
          regex: ([^.]+)\..*
          target_label: pod
        - source_labels:
          - __address__
          regex: '[^.]+\.([^.]+)\..*'
          target_label: service
        static_configs:
        - targets:
          - api-gateway-0.api-gateway.e-commerce-dev.svc.cluster.local:9090
          - auth-service-0.auth-service.e-commerce-dev.svc.cluster.local:9090
          - products-service-0.products-service.e-commerce-dev.svc.cluster.local:9090
          - baskets-service-0.baskets-service.e-commerce-dev.svc.cluster.local:9090
          - orders-service-0.orders-service.e-commerce-dev.svc.cluster.local:9090
          - deliveries-service-0.deliveries-service.e-commerce-dev.svc.cluster.local:9090
          - addresses-service-0.addresses-service.e-commerce-dev.svc.cluster.local:9090
          - websites-service-0.websites-service.e-commerce-dev.svc.cluster.local:9090
          - payments-service-0.payments-service.e-commerce-dev.svc.cluster.local:9090
          - sav-service-0.sav-service.e-commerce-dev.svc.cluster.local:9090
          - contacts-service-0.contacts-service.e-commerce-dev.svc.cluster.local:9090
          - newsletters-service-0.newsletters-service.e-commerce-dev.svc.cluster.local:9090
          - questions-service-0.questions-service.e-commerce-dev.svc.cluster.local:9090
          - messages-broker-service-0.messages-broker-service.e-commerce-dev.svc.cluster.local:9090
      - job_name: rabbitmq
        scrape_interval: 30s
        metrics_path: /metrics
        relabel_configs:
        - source_labels:
          - __address__
          regex: ([^.]+)\..*
          target_label: pod
        static_configs:
        - targets:
          - rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging:15692
          - rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging:15692
          - rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging:15692
      - job_name: mysql
        scrape_interval: 30s
        metrics_path: /probe
        relabel_configs:
        - source_labels:
          - __address__
          target_label: __param_target
        - source_labels:
          - __param_target
          regex: ([^.]+)\..*
          target_label: instance
        - target_label: __address__
          replacement: mysql-exporter.monitoring.svc.cluster.local:9104
        static_configs:
        - targets:
          - auth-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - products-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - baskets-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - orders-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - deliveries-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - addresses-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - websites-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - sav-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - contacts-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - newsletters-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - questions-service-mysql.e-commerce-dev.svc.cluster.local:3306
      - job_name: minio
        scrape_interval: 30s
        metrics_path: /minio/v2/metrics/cluster
        static_configs:
        - targets:
          - minio.e-commerce-messaging.svc.cluster.local:9000
      - job_name: node
        scrape_interval: 30s
        metrics_path: /metrics
        static_configs:
        - targets:
          - node-exporter.monitoring.svc.cluster.local:9100
      - job_name: kube-state-metrics
        scrape_interval: 30s
        metrics_path: /metrics
        honor_labels: true
        static_configs:
        - targets:
          - alert-sink.monitoring.svc.cluster.local:8080
      - job_name: kubelet
        scrape_interval: 30s
        metrics_path: /metrics/cadvisor
        honor_labels: true
        static_configs:
        - targets:
          - alert-sink.monitoring.svc.cluster.local:8080
      - job_name: traefik
        scrape_interval: 30s
        metrics_path: /metrics
        static_configs:
        - targets:
          - traefik.traefik.svc.cluster.local:8080
      - job_name: prometheus
        scrape_interval: 30s
        metrics_path: /metrics
        relabel_configs:
        - source_labels:
          - __address__
          regex: ([^.]+)\..*
          target_label: pod
        static_configs:
        - targets:
          - prometheus-0.prometheus.monitoring.svc.cluster.local:9090
          - prometheus-1.prometheus.monitoring.svc.cluster.local:9090
      - job_name: alertmanager
        scrape_interval: 30s
        metrics_path: /metrics
        relabel_configs:
        - source_labels:
          - __address__
          regex: ([^.]+)\..*
          target_label: pod
        static_configs:
        - targets:
          - alertmanager-0.alertmanager.monitoring.svc.cluster.local:9093
          - alertmanager-1.alertmanager.monitoring.svc.cluster.local:9093
  prometheus-0-1:
    content: |
      groups:
      - name: documented
        rules:
        - alert: HighMemoryUsage
          expr: 100 * (1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes) > 80 or 100 * (container_memory_working_set_bytes{container!=""}
            / (container_spec_memory_limit_bytes > 0)) > 80
          for: 5m
          labels:
            severity: info
          annotations:
            summary: More than 80 % of memory is in use
            runbook_url: docs/runbooks/alerts.md#highmemoryusage
        - alert: CrashLoop
          expr: increase(kube_pod_container_status_restarts_total[15m]) >= 3 or changes(process_start_time_seconds[15m]) > 2 or
            resets(rabbitmq_erlang_uptime_seconds[15m]) > 2 or resets(mysql_global_status_uptime[15m]) > 2
          for: 0s
          labels:
            severity: critical
          annotations:
            summary: A server restarted more than twice in 15 minutes
            runbook_url: docs/runbooks/alerts.md#crashloop
        - alert: DatabaseConnectionFailure
          expr: mysql_up == 0 or up{job="mysql"} == 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: MySQL does not accept connections
            runbook_url: docs/runbooks/alerts.md#databaseconnectionfailure
        - alert: RabbitMQBacklog
          expr: sum(rabbitmq_queue_messages_ready) > 1000
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: More than 1000 messages wait for a consumer
            runbook_url: docs/runbooks/alerts.md#rabbitmqbacklog
        - alert: SlowApiResponse
          expr: histogram_quantile(0.95, sum by (le) (rate(gateway_http_request_duration_seconds_bucket[5m]))) > 1
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: One API response in twenty takes longer than 1 s
            runbook_url: docs/runbooks/alerts.md#slowapiresponse
        - alert: ServerDown
          expr: up{job=~"rabbitmq|minio|e-commerce-services"} == 0 or max(rabbitmq_unreachable_cluster_peers_count) > 0
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: A RabbitMQ node, the object store or a service does not answer
            runbook_url: docs/runbooks/alerts.md#serverdown
        - alert: RabbitMQPublishersBlocked
          expr: rabbitmq_alarms_memory_used_watermark == 1 or rabbitmq_alarms_free_disk_space_watermark == 1
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: A RabbitMQ node has a memory or disk alarm, so all publishers are blocked
            runbook_url: docs/runbooks/alerts.md#rabbitmqpublishersblocked
        - alert: RabbitMQDeadLetters
          expr: sum(rate(rabbitmq_global_messages_dead_lettered_delivery_limit_total[2m])) > 0 or sum(rate(rabbitmq_global_messages_dead_lettered_rejected_total[2m]))
            > 0
          for: 0s
          labels:
            severity: warning
          annotations:
            summary: Consumers fail on messages, which go to a dead-letter queue
            runbook_url: docs/runbooks/alerts.md#rabbitmqdeadletters
        - alert: DependencyFailure
          expr: service_dependency_up == 0 or increase(service_cache_rejections_total[2m]) > 0
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: A service cannot use its database, broker, cache or bucket
            runbook_url: docs/runbooks/alerts.md#dependencyfailure
        - alert: ApiErrors
          expr: (sum by (exported_service) (rate(gateway_http_requests_total{status=~"50[0234]"}[2m])) or sum by (exported_service)
            (rate(gateway_http_requests_total[2m])) * 0) / sum by (exported_service) (rate(gateway_http_requests_total[2m])) > 0.05
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: More than 5 % of the requests to a service fail
            runbook_url: docs/runbooks/alerts.md#apierrors
        - alert: CertificateExpired
          expr: max by (sans) (traefik_tls_certs_not_after) < time()
          for: 0s
          labels:
            severity: critical
          annotations:
            summary: A certificate has expired, and clients reject it
            runbook_url: docs/runbooks/alerts.md#certificateexpired
        - alert: CertificateRevoked
          expr: certificate_renewal_window_end_timestamp_seconds < time()
          for: 0s
          labels:
            severity: critical
          annotations:
            summary: A certificate in use was revoked, or its authority wants it replaced at once
            runbook_url: docs/runbooks/alerts.md#certificaterevoked
  prometheus-1-0:
    content: |
      global:
        scrape_interval: 30s
        evaluation_interval: 15s
      rule_files:
      - /etc/prometheus/rules.yml
      alerting:
        alertmanagers:
        - static_configs:
          - targets:
            - alertmanager-0.alertmanager.monitoring.svc.cluster.local:9093
            - alertmanager-1.alertmanager.monitoring.svc.cluster.local:9093
      scrape_configs:
      - job_name: e-commerce-services
        scrape_interval: 30s
        metrics_path: /metrics
        relabel_configs:
        - source_labels:
          - __address__
          regex: ([^.]+)\..*
          target_label: instance
        - source_labels:
          - __address__
          regex: ([^.]+)\..*
          target_label: pod
        - source_labels:
          - __address__
          regex: '[^.]+\.([^.]+)\..*'
          target_label: service
        static_configs:
        - targets:
          - api-gateway-0.api-gateway.e-commerce-dev.svc.cluster.local:9090
          - auth-service-0.auth-service.e-commerce-dev.svc.cluster.local:9090
          - products-service-0.products-service.e-commerce-dev.svc.cluster.local:9090
          - baskets-service-0.baskets-service.e-commerce-dev.svc.cluster.local:9090
          - orders-service-0.orders-service.e-commerce-dev.svc.cluster.local:9090
          - deliveries-service-0.deliveries-service.e-commerce-dev.svc.cluster.local:9090
          - addresses-service-0.addresses-service.e-commerce-dev.svc.cluster.local:9090
          - websites-service-0.websites-service.e-commerce-dev.svc.cluster.local:9090
          - payments-service-0.payments-service.e-commerce-dev.svc.cluster.local:9090
          - sav-service-0.sav-service.e-commerce-dev.svc.cluster.local:9090
          - contacts-service-0.contacts-service.e-commerce-dev.svc.cluster.local:9090
          - newsletters-service-0.newsletters-service.e-commerce-dev.svc.cluster.local:9090
          - questions-service-0.questions-service.e-commerce-dev.svc.cluster.local:9090
          - messages-broker-service-0.messages-broker-service.e-commerce-dev.svc.cluster.local:9090
      - job_name: rabbitmq
        scrape_interval: 30s
        metrics_path: /metrics
        relabel_configs:
        - source_labels:
          - __address__
          regex: ([^.]+)\..*
          target_label: pod
        static_configs:
        - targets:
          - rabbitmq-cluster-server-0.rabbitmq-cluster-nodes.e-commerce-messaging:15692
          - rabbitmq-cluster-server-1.rabbitmq-cluster-nodes.e-commerce-messaging:15692
          - rabbitmq-cluster-server-2.rabbitmq-cluster-nodes.e-commerce-messaging:15692
      - job_name: mysql
        scrape_interval: 30s
        metrics_path: /probe
        relabel_configs:
        - source_labels:
          - __address__
          target_label: __param_target
        - source_labels:
          - __param_target
          regex: ([^.]+)\..*
          target_label: instance
        - target_label: __address__
          replacement: mysql-exporter.monitoring.svc.cluster.local:9104
        static_configs:
        - targets:
          - auth-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - products-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - baskets-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - orders-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - deliveries-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - addresses-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - websites-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - sav-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - contacts-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - newsletters-service-mysql.e-commerce-dev.svc.cluster.local:3306
          - questions-service-mysql.e-commerce-dev.svc.cluster.local:3306
      - job_name: minio
        scrape_interval: 30s
        metrics_path: /minio/v2/metrics/cluster
        static_configs:
        - targets:
          - minio.e-commerce-messaging.svc.cluster.local:9000
      - job_name: node
        scrape_interval: 30s
        metrics_path: /metrics
        static_configs:
        - targets:
          - node-exporter.monitoring.svc.cluster.local:9100
      - job_name: kube-state-metrics
        scrape_interval: 30s
        metrics_path: /metrics
        honor_labels: true
        static_configs:
        - targets:
          - alert-sink.monitoring.svc.cluster.local:8080
      - job_name: kubelet
        scrape_interval: 30s
        metrics_path: /metrics/cadvisor
        honor_labels: true
        static_configs:
        - targets:
          - alert-sink.monitoring.svc.cluster.local:8080
      - job_name: traefik
        scrape_interval: 30s
        metrics_path: /metrics
        static_configs:
        - targets:
          - traefik.traefik.svc.cluster.local:8080
      - job_name: prometheus
        scrape_interval: 30s
        metrics_path: /metrics
        relabel_configs:
        - source_labels:
          - __address__
          regex: ([^.]+)\..*
          target_label: pod
        static_configs:
        - targets:
          - prometheus-0.prometheus.monitoring.svc.cluster.local:9090
          - prometheus-1.prometheus.monitoring.svc.cluster.local:9090
      - job_name: alertmanager
        scrape_interval: 30s
        metrics_path: /metrics
        relabel_configs:
        - source_labels:
          - __address__
          regex: ([^.]+)\..*
          target_label: pod
        static_configs:
        - targets:
          - alertmanager-0.alertmanager.monitoring.svc.cluster.local:9093
          - alertmanager-1.alertmanager.monitoring.svc.cluster.local:9093
  prometheus-1-1:
    content: |
      groups:
      - name: documented
        rules:
        - alert: HighMemoryUsage
          expr: 100 * (1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes) > 80 or 100 * (container_memory_working_set_bytes{container!=""}
            / (container_spec_memory_limit_bytes > 0)) > 80
          for: 5m
          labels:
            severity: info
          annotations:
            summary: More than 80 % of memory is in use
            runbook_url: docs/runbooks/alerts.md#highmemoryusage
        - alert: CrashLoop
          expr: increase(kube_pod_container_status_restarts_total[15m]) >= 3 or changes(process_start_time_seconds[15m]) > 2 or
            resets(rabbitmq_erlang_uptime_seconds[15m]) > 2 or resets(mysql_global_status_uptime[15m]) > 2
          for: 0s
          labels:
            severity: critical
          annotations:
            summary: A server restarted more than twice in 15 minutes
            runbook_url: docs/runbooks/alerts.md#crashloop
        - alert: DatabaseConnectionFailure
          expr: mysql_up == 0 or up{job="mysql"} == 0
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: MySQL does not accept connections
            runbook_url: docs/runbooks/alerts.md#databaseconnectionfailure
        - alert: RabbitMQBacklog
          expr: sum(rabbitmq_queue_messages_ready) > 1000
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: More than 1000 messages wait for a consumer
            runbook_url: docs/runbooks/alerts.md#rabbitmqbacklog
        - alert: SlowApiResponse
          expr: histogram_quantile(0.95, sum by (le) (rate(gateway_http_request_duration_seconds_bucket[5m]))) > 1
          for: 5m
          labels:
            severity: warning
          annotations:
            summary: One API response in twenty takes longer than 1 s
            runbook_url: docs/runbooks/alerts.md#slowapiresponse
        - alert: ServerDown
          expr: up{job=~"rabbitmq|minio|e-commerce-services"} == 0 or max(rabbitmq_unreachable_cluster_peers_count) > 0
          for: 2m
          labels:
            severity: critical
          annotations:
            summary: A RabbitMQ node, the object store or a service does not answer
            runbook_url: docs/runbooks/alerts.md#serverdown
        - alert: RabbitMQPublishersBlocked
          expr: rabbitmq_alarms_memory_used_watermark == 1 or rabbitmq_alarms_free_disk_space_watermark == 1
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: A RabbitMQ node has a memory or disk alarm, so all publishers are blocked
            runbook_url: docs/runbooks/alerts.md#rabbitmqpublishersblocked
        - alert: RabbitMQDeadLetters
          expr: sum(rate(rabbitmq_global_messages_dead_lettered_delivery_limit_total[2m])) > 0 or sum(rate(rabbitmq_global_messages_dead_lettered_rejected_total[2m]))
            > 0
          for: 0s
          labels:
            severity: warning
          annotations:
            summary: Consumers fail on messages, which go to a dead-letter queue
            runbook_url: docs/runbooks/alerts.md#rabbitmqdeadletters
        - alert: DependencyFailure
          expr: service_dependency_up == 0 or increase(service_cache_rejections_total[2m]) > 0
          for: 2m
          labels:
            severity: warning
          annotations:
            summary: A service cannot use its database, broker, cache or bucket
            runbook_url: docs/runbooks/alerts.md#dependencyfailure
        - alert: ApiErrors
          expr: (sum by (exported_service) (rate(gateway_http_requests_total{status=~"50[0234]"}[2m])) or sum by (exported_service)
            (rate(gateway_http_requests_total[2m])) * 0) / sum by (exported_service) (rate(gateway_http_requests_total[2m])) > 0.05
          for: 1m
          labels:
            severity: critical
          annotations:
            summary: More than 5 % of the requests to a service fail
            runbook_url: docs/runbooks/alerts.md#apierrors
        - alert: CertificateExpired
          expr: max by (sans) (traefik_tls_certs_not_after) < time()
          for: 0s
          labels:
            severity: critical
          annotations:
            summary: A certificate has expired, and clients reject it
            runbook_url: docs/runbooks/alerts.md#certificateexpired
        - alert: CertificateRevoked
          expr: certificate_renewal_window_end_timestamp_seconds < time()
          for: 0s
          labels:
            severity: critical
          annotations:
            summary: A certificate in use was revoked, or its authority wants it replaced at once
            runbook_url: docs/runbooks/alerts.md#certificaterevoked
  fail2ban-0:
    content: |
      [Definition]
      logtarget = STDOUT
  fail2ban-1:
    content: |
      [Definition]
      failregex = ^\{"ClientAddr":"[^"]*","ClientHost":"<ADDR>",.*"DownstreamStatus":<status>,.*"RequestPath":"<path>
      datepattern = "StartUTC":"%%Y-%%m-%%dT%%H:%%M:%%S
  fail2ban-2:
    content: |
      [Init]
      blocktype = REJECT -p tcp --reject-with tcp-reset
  fail2ban-3:
    content: |
      from fail2ban.client.fail2banserver import exec_command_line
      from fail2ban.server.utils import Utils

      Utils.DEFAULT_SLEEP_TIME = 0.2
      exec_command_line(["fail2ban-server", "-f", "-x", "start"])
  fail2ban-4:
    content: |
      [DEFAULT]
      backend = polling
      logpath = /var/log/traefik/refused.log
      logtimezone = UTC
      usedns = no
      ignoreself = false
      ignoreip = ${POD_GATEWAY:-10.214.0.1}/32
      port = 8443,8000
      banaction = iptables-multiport

      [sshd]
      enabled = false

      [logins]
      enabled = true
      filter = traefik-access[status="401", path="/api/auth/login"]
      maxretry = 10
      findtime = 600
      bantime = 600

      [scans]
      enabled = true
      filter = traefik-access[status="404", path=""]
      maxretry = 30
      findtime = 60
      bantime = 600

      [floods]
      enabled = true
      filter = traefik-access[status="429", path=""]
      maxretry = 100
      findtime = 60
      bantime = 600
  jaeger-0:
    content: |
      service:
        extensions:
        - jaeger_storage
        - jaeger_query
        pipelines:
          traces:
            receivers:
            - otlp
            processors:
            - batch
            exporters:
            - jaeger_storage_exporter
      extensions:
        jaeger_storage:
          backends:
            memory:
              memory:
                max_traces: 20000
        jaeger_query:
          storage:
            traces: memory
          http:
            endpoint: 0.0.0.0:16686
      receivers:
        otlp:
          protocols:
            http:
              endpoint: 0.0.0.0:4318
      processors:
        batch:
          timeout: 200ms
      exporters:
        jaeger_storage_exporter:
          trace_storage: memory
  mysql-exporter-0:
    content: |
      [client]
      user=exporter
      password=${MYSQL_EXPORTER_PASSWORD:?run sim render compose}
      host=127.0.0.1
  redis-0:
    content: |
      bind 0.0.0.0
      protected-mode no
      requirepass ${REDIS_PASSWORD:?run sim render compose}
      user auth-service on >${AUTH_SERVICE_REDIS_PASSWORD:?run sim render compose} ~auth-service:* resetchannels +@all -@dangerous -@admin -scan -randomkey -dbsize -pubsub -cluster -memory +memory|usage -@scripting +eval +evalsha +script|load +script|exists -client +client|id +client|info +client|getname +client|setname +client|reply
      user products-service on >${PRODUCTS_SERVICE_REDIS_PASSWORD:?run sim render compose} ~products-service:* resetchannels +@all -@dangerous -@admin -scan -randomkey -dbsize -pubsub -cluster -memory +memory|usage -@scripting +eval +evalsha +script|load +script|exists -client +client|id +client|info +client|getname +client|setname +client|reply
      user baskets-service on >${BASKETS_SERVICE_REDIS_PASSWORD:?run sim render compose} ~baskets-service:* resetchannels +@all -@dangerous -@admin -scan -randomkey -dbsize -pubsub -cluster -memory +memory|usage -@scripting +eval +evalsha +script|load +script|exists -client +client|id +client|info +client|getname +client|setname +client|reply
      user orders-service on >${ORDERS_SERVICE_REDIS_PASSWORD:?run sim render compose} ~orders-service:* resetchannels +@all -@dangerous -@admin -scan -randomkey -dbsize -pubsub -cluster -memory +memory|usage -@scripting +eval +evalsha +script|load +script|exists -client +client|id +client|info +client|getname +client|setname +client|reply
      dir /data
      appendonly yes
      appendfsync everysec
  alertmanager-0-0:
    content: |
      global:
        smtp_smarthost: alert-sink.monitoring.svc.cluster.local:1025
        smtp_from: alertmanager@sink.local
        smtp_require_tls: false
        resolve_timeout: 5m
      route:
        receiver: web.hook
        group_by:
        - alertname
        group_wait: 1s
        group_interval: 5s
        repeat_interval: 4h
        routes:
        - receiver: critical-alerts
          matchers:
          - severity="critical"
        - receiver: warning-alerts
          matchers:
          - severity="warning"
        - receiver: web.hook
          matchers:
          - severity="info"
      receivers:
      - name: critical-alerts
        email_configs:
        - to: critical-alerts@sink.local
          send_resolved: true
        slack_configs:
        - api_url: http://alert-sink.monitoring.svc.cluster.local:8080/slack/critical-alerts
          channel: '#alerts'
          text: '{{ .CommonAnnotations.summary | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" }}

            {{ .CommonAnnotations.runbook_url }}'
          send_resolved: true
      - name: warning-alerts
        email_configs:
        - to: warning-alerts@sink.local
          send_resolved: true
      - name: web.hook
        webhook_configs:
        - url: http://alert-sink.monitoring.svc.cluster.local:8080/webhook/web.hook
          send_resolved: true
  alertmanager-1-0:
    content: |
      global:
        smtp_smarthost: alert-sink.monitoring.svc.cluster.local:1025
        smtp_from: alertmanager@sink.local
        smtp_require_tls: false
        resolve_timeout: 5m
      route:
        receiver: web.hook
        group_by:
        - alertname
        group_wait: 1s
        group_interval: 5s
        repeat_interval: 4h
        routes:
        - receiver: critical-alerts
          matchers:
          - severity="critical"
        - receiver: warning-alerts
          matchers:
          - severity="warning"
        - receiver: web.hook
          matchers:
          - severity="info"
      receivers:
      - name: critical-alerts
        email_configs:
        - to: critical-alerts@sink.local
          send_resolved: true
        slack_configs:
        - api_url: http://alert-sink.monitoring.svc.cluster.local:8080/slack/critical-alerts
          channel: '#alerts'
          text: '{{ .CommonAnnotations.summary | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" }}

            {{ .CommonAnnotations.runbook_url }}'
          send_resolved: true
      - name: warning-alerts
        email_configs:
        - to: warning-alerts@sink.local
          send_resolved: true
      - name: web.hook
        webhook_configs:
        - url: http://alert-sink.monitoring.svc.cluster.local:8080/webhook/web.hook
          send_resolved: true
  traefik-0:
    content: |
      global:
        checkNewVersion: false
        sendAnonymousUsage: false
      entryPoints:
        web:
          address: :8000
          proxyProtocol:
            trustedIPs:
            - ${POD_GATEWAY:-10.214.0.1}/32
          http: &id001
            aliasHeadersStrategy: delete
        websecure:
          address: :8443
          proxyProtocol:
            trustedIPs:
            - ${POD_GATEWAY:-10.214.0.1}/32
          http: *id001
        traefik:
          address: :8080
          http: *id001
      ping: {}
      metrics:
        prometheus: {}
      accessLog:
        filePath: /var/log/traefik/access.pipe
        format: json
        fields:
          headers:
            names:
              Traceparent: keep
              User-Agent: keep
      log:
        format: json
        level: INFO
      providers:
        file:
          directory: /etc/traefik/dynamic
          watch: false
  traefik-1:
    content: |
      http:
        routers:
          api-gateway-websecure:
            entryPoints:
            - websecure
            rule: Host(`dev.votredomaine.com`) && (Path(`/`) || PathPrefix(`/api`) || PathPrefix(`/docs`) || PathPrefix(`/health`)
              || PathPrefix(`/openapi.json`))
            service: api-gateway
            middlewares:
            - rate-limit
            - circuit-breaker
            tls: {}
          api-gateway-web:
            entryPoints:
            - web
            rule: Host(`dev.votredomaine.com`) && (Path(`/`) || PathPrefix(`/api`) || PathPrefix(`/docs`) || PathPrefix(`/health`)
              || PathPrefix(`/openapi.json`))
            service: api-gateway
            middlewares:
            - https-redirect
        middlewares:
          https-redirect:
            redirectScheme:
              scheme: https
              permanent: true
          rate-limit:
            rateLimit:
              average: 100
              period: 1s
              burst: 200
          circuit-breaker:
            circuitBreaker:
              expression: ResponseCodeRatio(502, 503, 0, 600) > 0.50
              checkPeriod: 100ms
              fallbackDuration: 3s
              recoveryDuration: 3s
        services:
          api-gateway:
            loadBalancer:
              servers:
              - url: http://api-gateway-0.api-gateway.e-commerce-dev.svc.cluster.local:8100
              healthCheck:
                path: /health
                interval: 5s
                unhealthyInterval: 1s
                timeout: 3s
      tls:
        options:
          default:
            sniStrict: true
  traefik-2:
    content: |
      tls: {certificates: [{certFile: "${TRAEFIK_CERTIFICATE:?run sim render compose}", keyFile: "${TRAEFIK_CERTIFICATE:?run sim render compose}"}]}
  traefik-3:
    content: |
      { print; fflush() }
      /"DownstreamStatus":(401|404|429),/ {
          if (size == 0 || size > 4000000) { close("/var/log/traefik/refused.log"); size = 0 }  # what is opened again is empty
          size += length($$0) + 1
          print > "/var/log/traefik/refused.log"
          fflush("/var/log/traefik/refused.log")
      }
  minio-setup-0:
    content: |
      {
       "endpoint": "http://minio.e-commerce-messaging.svc.cluster.local:9000",
       "access_key": "${MINIO_ACCESS_KEY:?run sim render compose}",
       "secret_key": "${MINIO_SECRET_KEY:?run sim render compose}",
       "buckets": [
        {
         "name": "products",
         "versioning": true,
         "expiry_rule": "expire-noncurrent-versions",
         "noncurrent_expiry_days": 30,
         "policy": {
          "Version": "2012-10-17",
          "Statement": [
           {
            "Sid": "PublicRead",
            "Effect": "Allow",
            "Principal": "*",
            "Action": [
             "s3:GetObject"
            ],
            "Resource": [
             "arn:aws:s3:::products/*"
            ]
           }
          ]
         }
        },
        {
         "name": "sav",
         "versioning": true,
         "expiry_rule": "expire-noncurrent-versions",
         "noncurrent_expiry_days": 30,
         "policy": null
        },
        {
         "name": "newsletters",
         "versioning": true,
         "expiry_rule": "expire-noncurrent-versions",
         "noncurrent_expiry_days": 30,
         "policy": {
          "Version": "2012-10-17",
          "Statement": [
           {
            "Sid": "PublicRead",
            "Effect": "Allow",
            "Principal": "*",
            "Action": [
             "s3:GetObject"
            ],
            "Resource": [
             "arn:aws:s3:::newsletters/*"
            ]
           }
          ]
         }
        }
       ],
       "users": [
        {
         "name": "products-service",
         "secret_key": "${PRODUCTS_SERVICE_S3_SECRET_KEY:?run sim render compose}",
         "policy": {
          "Version": "2012-10-17",
          "Statement": [
           {
            "Effect": "Allow",
            "Action": [
             "s3:GetBucketLocation",
             "s3:ListBucket",
             "s3:ListBucketVersions",
             "s3:ListBucketMultipartUploads"
            ],
            "Resource": [
             "arn:aws:s3:::products"
            ]
           },
           {
            "Effect": "Allow",
            "Action": [
             "s3:GetObject",
             "s3:GetObjectTagging",
             "s3:PutObject",
             "s3:PutObjectTagging",
             "s3:DeleteObject",
             "s3:DeleteObjectTagging",
             "s3:GetObjectVersion",
             "s3:DeleteObjectVersion",
             "s3:AbortMultipartUpload",
             "s3:ListMultipartUploadParts"
            ],
            "Resource": [
             "arn:aws:s3:::products/*"
            ]
           }
          ]
         }
        },
        {
         "name": "sav-service",
         "secret_key": "${SAV_SERVICE_S3_SECRET_KEY:?run sim render compose}",
         "policy": {
          "Version": "2012-10-17",
          "Statement": [
           {
            "Effect": "Allow",
            "Action": [
             "s3:GetBucketLocation",
             "s3:ListBucket",
             "s3:ListBucketVersions",
             "s3:ListBucketMultipartUploads"
            ],
            "Resource": [
             "arn:aws:s3:::sav"
            ]
           },
           {
            "Effect": "Allow",
            "Action": [
             "s3:GetObject",
             "s3:GetObjectTagging",
             "s3:PutObject",
             "s3:PutObjectTagging",
             "s3:DeleteObject",
             "s3:DeleteObjectTagging",
             "s3:GetObjectVersion",
             "s3:DeleteObjectVersion",
             "s3:AbortMultipartUpload",
             "s3:ListMultipartUploadParts"
            ],
            "Resource": [
             "arn:aws:s3:::sav/*"
            ]
           }
          ]
         }
        },
        {
         "name": "newsletters-service",
         "secret_key": "${NEWSLETTERS_SERVICE_S3_SECRET_KEY:?run sim render compose}",
         "policy": {
          "Version": "2012-10-17",
          "Statement": [
           {
            "Effect": "Allow",
            "Action": [
             "s3:GetBucketLocation",
             "s3:ListBucket",
             "s3:ListBucketVersions",
             "s3:ListBucketMultipartUploads"
            ],
            "Resource": [
             "arn:aws:s3:::newsletters"
            ]
           },
           {
            "Effect": "Allow",
            "Action": [
             "s3:GetObject",
             "s3:GetObjectTagging",
             "s3:PutObject",
             "s3:PutObjectTagging",
             "s3:DeleteObject",
             "s3:DeleteObjectTagging",
             "s3:GetObjectVersion",
             "s3:DeleteObjectVersion",
             "s3:AbortMultipartUpload",
             "s3:ListMultipartUploadParts"
            ],
            "Resource": [
             "arn:aws:s3:::newsletters/*"
            ]
           }
          ]
         }
        }
       ]
      }
volumes:
  traefik-shared:
    driver_opts:
      type: tmpfs
      device: tmpfs
      o: size=16m,mode=0777
