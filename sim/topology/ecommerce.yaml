# The documented e-commerce platform, as data.
#
# This file defines what sim starts, what its scenarios expect, and what it renders for a cluster. To change it, write a
# file with `extends: ecommerce` or edit a copy, and pass it with --topology FILE; `sim docs topology-fields` explains
# every key. Each entry cites its section of the document. "Open:" marks a value that the document does not give, and
# says why this one was chosen. C1, C2, ... refer to `contradictions` at the end.

schema: 1
name: ecommerce
kubernetes: "1.28+"  # section 1
clusterDomain: cluster.local  # sections 6 and 9 use names below it

namespaces:  # `main` is the base; each environment renames it (section 4)
  - {name: e-commerce, role: main, section: "1"}
  - {name: e-commerce-messaging, role: messaging, section: "1"}
  - {name: monitoring, role: monitoring, section: "1"}
  - {name: argocd, role: gitops, section: "1"}
  - {name: traefik, role: ingress, section: "2"}

environments:
  development:
    namespace: e-commerce-dev
    replicas: 1
    limits: {memory: 256Mi, cpu: 100m}
    storage: emptyDir
    autoscaling: false
    ingressHost: dev.votredomaine.com
    podSecurity: baseline  # section 10
    section: "4"
  staging:
    namespace: e-commerce-staging
    replicas: 2
    limits: {memory: 512Mi, cpu: 250m}
    storage: persistentVolume
    autoscaling: false
    ingressHost: staging.votredomaine.com
    # Open: section 10 gives staging no Pod Security Standard, so none is enforced.
    section: "4"
  production:
    namespace: e-commerce-prod
    replicas: 3  # "3+": the HPA's minReplicas takes over from there (section 12)
    limits: {memory: 1Gi, cpu: 500m}  # "1Gi+" and "500m+"
    storage: persistentVolume
    autoscaling: true
    ingressHost: www.votredomaine.com
    podSecurity: restricted  # section 10
    section: "4"

ingress:  # layer 2
  controller: traefik
  namespace: traefik
  tlsTermination: true
  httpsRedirect: true
  routing: [host, path]
  # Open: which paths are routed. These are the gateway's; `/` matches only the root.
  paths: [/, /api, /docs, /health, /openapi.json]
  balancing: [wrr, drr]  # section 12, with health checks and circuit breaking; C30
  healthChecks: true  # C31
  circuitBreaker: true
  # Open: the ingress' rate limit is documented without a figure. It is twice the gateway's, so that ordinary clients get
  # the gateway's 429 with Retry-After, and this limit only stops floods.
  rateLimit: {requestsPerSecond: 100, burst: 200}
  # Open: Fail2Ban is documented without figures. A ban lasts ten minutes. A customer who has forgotten a password gets
  # ten attempts, and a page full of broken links causes far fewer than thirty 404s.
  bans:
    - {name: logins, status: 401, path: /api/auth/login, maxRetry: 10, findTime: 10m, banTime: 10m}
    - {name: scans, status: 404, maxRetry: 30, findTime: 1m, banTime: 10m}
    - {name: floods, status: 429, maxRetry: 100, findTime: 1m, banTime: 10m}
  certificateIssuer: letsencrypt  # by cert-manager, renewed automatically
  section: "3"

runtime:  # what the microservices share
  framework: Laravel 12
  php: "8.3+"
  section: "3"

gateway:  # layer 4. `image` here or at a service runs the real one in place of a stand-in.
  name: api-gateway
  httpPort: 8100
  metricsPort: 9090
  serviceType: ClusterIP
  tracing: true  # section 9: spans start where requests enter
  # Open: rate limiting is documented without a figure. One page of the shop makes about a dozen requests at once, and
  # no customer loads several pages a second for long.
  rateLimit: {requestsPerSecond: 50, burst: 100}
  # Open: the timeout. A response over 1 s already causes an alert (section 9); five times that is an outage.
  requestTimeout: 5s
  # Open: the SLOs. The document alerts on responses over 1 s (section 9), but does not say how many may take longer.
  # Here 99 % must be faster, and at most 1 % may fail.
  objectives: {p99: 1s, errorShare: 0.01}
  maxInFlight: 256  # Open: pending requests for one service; more would only time out
  maxBodySize: 1Mi  # Open: JSON only; files go straight to the object store by pre-signed URL (section 7)
  duties:
    - single entry point
    - routing and orchestration
    - authentication and authorisation checks
    - rate limiting
    - request and response transformation
    - service discovery coordination
  section: "3"

tokens:  # what auth signs and the gateway checks
  # Open: JWTs are documented without issuer, audience or lifetime. A stolen access token is valid for 15 minutes
  # at most; a customer signs in again after a day.
  issuer: auth-service
  audience: e-commerce
  ttl: 15m
  refreshTtl: 1d
  section: "3"

# Layer 5. Names are those of the deployments (section 12 names auth-service). `database` and `bucket` are keys below.
# Health and metrics paths are documented; metrics are scraped on 9090 (section 9). No service calls another directly:
# section 10 denies it, so none has `dependsOn`. Open: their own HTTP port, that of /health; the gateway's 8100 for all.
services:
  auth:
    name: auth-service
    domain: core
    database: auth
    cacheUse: sessions  # section 8
    tracing: true  # section 2
    job: JWT authentication and role-based permissions
    metricsPort: 9090
    healthPath: /health
    metricsPath: /metrics
    section: "3"
  products:
    name: products-service
    domain: core
    database: products
    cacheUse: catalogue cache  # section 8
    bucket: products  # section 7
    tracing: true  # section 9
    job: catalogue and inventory
    metricsPort: 9090
    healthPath: /health
    metricsPath: /metrics
    section: "3"
  baskets:
    name: baskets-service
    domain: core
    database: baskets
    cacheUse: temporary basket state  # section 8
    tracing: true  # section 9
    job: shopping basket
    metricsPort: 9090
    healthPath: /health
    metricsPath: /metrics
    section: "3"
  orders:
    name: orders-service
    domain: core
    database: orders
    cacheUse: order processing cache  # section 8
    tracing: true  # section 9
    job: order life cycle
    metricsPort: 9090
    healthPath: /health
    metricsPath: /metrics
    section: "3"
  deliveries:
    name: deliveries-service
    domain: business
    database: deliveries
    tracing: true  # section 9
    job: shipment tracking
    metricsPort: 9090
    healthPath: /health
    metricsPath: /metrics
    section: "3"
  addresses:
    name: addresses-service
    domain: business
    database: addresses
    tracing: true  # section 9
    job: address validation and storage
    metricsPort: 9090
    healthPath: /health
    metricsPath: /metrics
    section: "3"
  websites:
    name: websites-service
    domain: business
    database: websites
    tracing: true  # section 9
    job: multi-site configuration
    metricsPort: 9090
    healthPath: /health
    metricsPath: /metrics
    section: "3"
  payments:
    name: payments-service
    domain: business
    planned: true  # sections 2 and 3: a future implementation, without a database
    tracing: true  # section 9
    job: payment processing
    metricsPort: 9090
    healthPath: /health
    metricsPath: /metrics
    section: "3"
  sav:
    name: sav-service
    domain: support
    database: sav
    bucket: sav  # section 7
    tracing: true  # section 9
    job: customer support tickets with attachments
    metricsPort: 9090
    healthPath: /health
    metricsPath: /metrics
    section: "3"
  contacts:
    name: contacts-service
    domain: support
    database: contacts
    tracing: true  # section 9
    job: contact forms
    metricsPort: 9090
    healthPath: /health
    metricsPath: /metrics
    section: "3"
  newsletters:
    name: newsletters-service
    domain: support
    database: newsletters
    bucket: newsletters  # section 7
    tracing: true  # section 9
    job: e-mail campaigns
    metricsPort: 9090
    healthPath: /health
    metricsPath: /metrics
    section: "3"
  questions:
    name: questions-service
    domain: support
    database: questions
    tracing: true  # section 9
    job: frequently asked questions
    metricsPort: 9090
    healthPath: /health
    metricsPath: /metrics
    section: "3"
  messages-broker:
    name: messages-broker-service
    domain: support
    tracing: true  # section 9
    job: RabbitMQ coordination
    metricsPort: 9090
    healthPath: /health
    metricsPath: /metrics
    section: "3"

databaseServer:  # the settings that all eleven share; section 5 shows it for auth
  image: mysql:8.0
  args:
    - --default-authentication-plugin=mysql_native_password  # C2: only a server before 8.4 knows it
    - --skip-log-bin  # C6
  port: 3306
  replicas: 1
  dataPath: /var/lib/mysql
  initConfigMap: mysql-init-script  # C1: its one script cannot serve eleven servers
  resources:
    requests: {memory: 256Mi, cpu: 100m}
    limits: {memory: 512Mi, cpu: 500m}
  probes:
    liveness:
      command: [mysqladmin, ping, -h, localhost]
      initialDelaySeconds: 60
      periodSeconds: 10
    readiness:
      command: [mysqladmin, ping, -h, localhost]
      initialDelaySeconds: 45
      periodSeconds: 10
  cluster:  # planned for production; runs on request (sim up --with mysql-cluster)
    members: 3
    readReplicas: 1  # Open: the document gives no number
    expelTimeoutSeconds: 0  # Open: with MySQL's default of 5, writes pause far longer when the primary is lost
  section: "5"

databases:  # keyed by owner: one service, one database. Secret and PVC names follow the example of auth.
  auth:
    deployment: auth-service-mysql
    schema: auth_db
    user: auth_user
    secret: auth-mysql-secret
    volumeClaim: auth-mysql-pvc
    section: "5"
  products:
    deployment: products-service-mysql
    schema: products_db
    user: products_user
    secret: products-mysql-secret
    volumeClaim: products-mysql-pvc
    section: "5"
  baskets:
    deployment: baskets-service-mysql
    schema: baskets_db
    user: baskets_user
    secret: baskets-mysql-secret
    volumeClaim: baskets-mysql-pvc
    section: "5"
  orders:
    deployment: orders-service-mysql
    schema: orders_db
    user: orders_user
    secret: orders-mysql-secret
    volumeClaim: orders-mysql-pvc
    section: "5"
  deliveries:
    deployment: deliveries-service-mysql
    schema: deliveries_db
    user: deliveries_user
    secret: deliveries-mysql-secret
    volumeClaim: deliveries-mysql-pvc
    section: "5"
  addresses:
    deployment: addresses-service-mysql
    schema: addresses_db
    user: addresses_user
    secret: addresses-mysql-secret
    volumeClaim: addresses-mysql-pvc
    section: "5"
  websites:
    deployment: websites-service-mysql
    schema: websites_db
    user: websites_user
    secret: websites-mysql-secret
    volumeClaim: websites-mysql-pvc
    section: "5"
  sav:
    deployment: sav-service-mysql
    schema: sav_db
    user: sav_user
    secret: sav-mysql-secret
    volumeClaim: sav-mysql-pvc
    section: "5"
  contacts:
    deployment: contacts-service-mysql
    schema: contacts_db
    user: contacts_user
    secret: contacts-mysql-secret
    volumeClaim: contacts-mysql-pvc
    section: "5"
  newsletters:
    deployment: newsletters-service-mysql
    schema: newsletters_db
    user: newsletters_user
    secret: newsletters-mysql-secret
    volumeClaim: newsletters-mysql-pvc
    section: "5"
  questions:
    deployment: questions-service-mysql
    schema: questions_db
    user: questions_user
    secret: questions-mysql-secret
    volumeClaim: questions-mysql-pvc
    section: "5"

broker:
  name: rabbitmq-cluster
  namespace: e-commerce-messaging
  image: rabbitmq:3.12-management
  replicas: 3
  vhost: e-commerce  # Open: the document names no virtual host; the main namespace's name is used.
  partitionHandling: autoheal  # C9
  defaultQueueType: quorum
  plugins:
    - rabbitmq_management
    - rabbitmq_prometheus
    - rabbitmq_peer_discovery_k8s
    - rabbitmq_federation
    - rabbitmq_shovel
  config:  # rabbitmq.conf, as documented; quoted, so that the node reads exactly this text
    heartbeat: "60"
    frame_max: "131072"
    channel_max: "2047"
    queue_master_locator: min-masters  # C16
    vm_memory_high_watermark.relative: "0.8"
    disk_free_limit.relative: "2.0"
  amqpPort: 5672
  managementPort: 15672
  metricsPort: 15692
  distributionPort: 25672
  epmdPort: 4369
  # Open: the four types and what each is for are documented, their names are not.
  exchanges:
    - {name: ecommerce.direct, type: direct, purpose: point to point}
    - {name: ecommerce.topic, type: topic, purpose: routing patterns}
    - {name: ecommerce.fanout, type: fanout, purpose: broadcast to every queue}
    - {name: ecommerce.headers, type: headers, purpose: routing by attributes}
  deadLetterExchange: ecommerce.dead-letter  # Open: dead-letter queues are documented, their exchange's name is not.
  messageTtl: 1d  # Open: expiry is documented without a value. A day outlasts any ordinary outage.
  storage: 20Gi
  resources:
    requests: {memory: 1Gi, cpu: 500m}
    limits: {memory: 2Gi, cpu: 1000m}
  section: "6"

objectStore:
  name: minio
  namespace: e-commerce-messaging  # section 2 places it there; C14
  image: minio/minio:latest  # C7
  apiPort: 9000
  consolePort: 9001
  replicas: 1
  plannedReplicas: 4
  storage: 10Gi
  resources:
    requests: {memory: 256Mi, cpu: 100m}
    limits: {memory: 512Mi, cpu: 200m}
  # Versioning and lifecycle rules are documented for the store as a whole. Open: which buckets, and after how many days a
  # replaced version expires; all three, and the 30 days that backups are kept (section 5).
  buckets:
    - name: products
      purpose: product images and assets
      owner: products
      policy: public-read
      versioning: true
      noncurrentExpiryDays: 30
      section: "7"
    - name: sav
      purpose: support attachments
      owner: sav
      policy: private  # C3: as in the document's table, unlike its setup Job
      versioning: true
      noncurrentExpiryDays: 30
      section: "7"
    - name: newsletters
      purpose: e-mail templates and images
      owner: newsletters
      policy: public-read
      versioning: true
      noncurrentExpiryDays: 30
      section: "7"
  section: "7"

cache:
  name: redis  # section 4 names the manifest so
  image: redis:7-alpine
  port: 6379
  dataPath: /data
  args: [redis-server, --requirepass, $(REDIS_PASSWORD)]  # C19, C36
  resources:
    requests: {memory: 128Mi, cpu: 100m}
    limits: {memory: 256Mi, cpu: 200m}
  probes:  # Open: no period is given; Kubernetes' own default of 10 s applies.
    liveness:
      command: [redis-cli, ping]
      initialDelaySeconds: 30
    readiness:
      command: [redis-cli, ping]
      initialDelaySeconds: 5
  plannedMasters: 3
  plannedReplicas: 3
  section: "8"

# Open: images and versions of the monitoring stack (the document installs a chart), and its ports, which are the
# defaults of each server.
monitoring:
  namespace: monitoring
  prometheus:
    name: prometheus
    image: quay.io/prometheus/prometheus:v2.53.5
    port: 9090
    replicas: 2
    retention: 30d
    storage: 50Gi
    resources:
      requests: {memory: 2Gi, cpu: "1"}
      limits: {memory: 4Gi, cpu: "2"}
    # Only the microservices' interval is documented. Open: the others take the same 30 s, so that rules over several jobs
    # see samples of one age.
    scrapeJobs:
      - {name: e-commerce-services, target: microservices, port: 9090, path: /metrics, interval: 30s, section: "9"}
      - {name: rabbitmq, target: broker, port: 15692, path: /metrics, interval: 30s, section: "9"}
      - {name: mysql, target: databases, port: 9104, path: /probe, interval: 30s, section: "9"}
      - {name: minio, target: object-store, port: 9000, path: /minio/v2/metrics/cluster, interval: 30s, section: "9"}
      - {name: node, target: node, port: 9100, path: /metrics, interval: 30s, section: "9"}
      - {name: kube-state-metrics, target: kube-state-metrics, port: 8080, path: /metrics, interval: 30s, section: "9"}
      # Not in the document's list. Only the kubelet measures what a container uses of its memory limit; without the others
      # nobody would notice that the ingress or monitoring itself is down.
      - {name: kubelet, target: kubelet, port: 10250, path: /metrics/cadvisor, interval: 30s, section: "9"}
      - {name: traefik, target: ingress, port: 8080, path: /metrics, interval: 30s, section: "3"}
      - {name: prometheus, target: prometheus, port: 9090, path: /metrics, interval: 30s, section: "9"}
      - {name: alertmanager, target: alertmanager, port: 9093, path: /metrics, interval: 30s, section: "9"}
      # Only a stack with a certificate monitor has this target. Its certificates are replaced every minute, hence the interval.
      - {name: certificates, target: certificates, port: 9219, path: /metrics, interval: 5s, section: "3"}
    # The document gives five examples in words: two with a threshold (80 %, 1 s), none with a duration or a severity.
    # Open: the rest. A severity says who must act: critical now, warning today, info when someone looks.
    # A runbook is a page of this repository; in your copy give the address at which your team reads it.
    rules:
      - name: HighMemoryUsage
        severity: info  # the HPA's target is the same 80 % (section 12), so reaching it should page nobody
        # Of a node's memory, or of a container's limit. Series without a container are a pod's sums.
        expr: >-
          100 * (1 - node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes) > 80
          or 100 * (container_memory_working_set_bytes{container!=""} / (container_spec_memory_limit_bytes > 0)) > 80
        for: 5m
        summary: More than 80 % of memory is in use
        runbook: docs/runbooks/alerts.md#highmemoryusage
        section: "9"
      - name: CrashLoop
        severity: critical
        # Restarts of containers, as kube-state-metrics counts them: this catches a process that dies before its first
        # scrape. increase() extrapolates a little, so 3 stands for "more than 2". Without kube-state-metrics, resets of
        # uptime show the restarts of processes that live long enough to be scraped.
        expr: >-
          increase(kube_pod_container_status_restarts_total[15m]) >= 3
          or changes(process_start_time_seconds[15m]) > 2
          or resets(rabbitmq_erlang_uptime_seconds[15m]) > 2
          or resets(mysql_global_status_uptime[15m]) > 2
        for: 0s
        summary: A server restarted more than twice in 15 minutes
        runbook: docs/runbooks/alerts.md#crashloop
        section: "9"
      - name: DatabaseConnectionFailure
        severity: critical
        expr: mysql_up == 0 or up{job="mysql"} == 0
        for: 1m
        summary: MySQL does not accept connections
        runbook: docs/runbooks/alerts.md#databaseconnectionfailure
        section: "9"
      - name: RabbitMQBacklog
        severity: warning
        expr: sum(rabbitmq_queue_messages_ready) > 1000
        for: 5m
        summary: More than 1000 messages wait for a consumer
        runbook: docs/runbooks/alerts.md#rabbitmqbacklog
        section: "9"
      - name: SlowApiResponse
        severity: warning
        # The gateway's histogram: the latency that clients see.
        expr: histogram_quantile(0.95, sum by (le) (rate(gateway_http_request_duration_seconds_bucket[5m]))) > 1
        for: 5m
        summary: One API response in twenty takes longer than 1 s
        runbook: docs/runbooks/alerts.md#slowapiresponse
        section: "9"
      # The next five are not among the document's examples. Without them, common incidents page nobody (sim drill --exercise).
      - name: ServerDown
        severity: critical
        # A pod that is gone has no target that could be down. The other nodes of the broker still miss it.
        expr: >-
          up{job=~"rabbitmq|minio|e-commerce-services"} == 0
          or max(rabbitmq_unreachable_cluster_peers_count) > 0
        for: 2m
        summary: A RabbitMQ node, the object store or a service does not answer
        runbook: docs/runbooks/alerts.md#serverdown
        section: "9"
      - name: RabbitMQPublishersBlocked
        severity: critical
        expr: rabbitmq_alarms_memory_used_watermark == 1 or rabbitmq_alarms_free_disk_space_watermark == 1
        for: 1m
        summary: A RabbitMQ node has a memory or disk alarm, so all publishers are blocked
        runbook: docs/runbooks/alerts.md#rabbitmqpublishersblocked
        section: "9"
      - name: RabbitMQDeadLetters
        severity: warning
        expr: >-
          sum(rate(rabbitmq_global_messages_dead_lettered_delivery_limit_total[2m])) > 0
          or sum(rate(rabbitmq_global_messages_dead_lettered_rejected_total[2m])) > 0
        for: 0s
        summary: Consumers fail on messages, which go to a dead-letter queue
        runbook: docs/runbooks/alerts.md#rabbitmqdeadletters
        section: "9"
      - name: DependencyFailure
        severity: warning
        expr: service_dependency_up == 0 or increase(service_cache_rejections_total[2m]) > 0
        for: 2m
        summary: A service cannot use its database, broker, cache or bucket
        runbook: docs/runbooks/alerts.md#dependencyfailure
        section: "9"
      - name: ApiErrors
        severity: critical
        # 501 is the answer of a service that is only planned. One that has never failed has no such series, and gets 0.
        expr: >-
          (sum by (exported_service) (rate(gateway_http_requests_total{status=~"50[0234]"}[2m]))
          or sum by (exported_service) (rate(gateway_http_requests_total[2m])) * 0)
          / sum by (exported_service) (rate(gateway_http_requests_total[2m])) > 0.05
        for: 1m
        summary: More than 5 % of the requests to a service fail
        runbook: docs/runbooks/alerts.md#apierrors
        section: "9"
      - name: CertificateExpired  # nor is this, as the document promises automatic renewal
        severity: critical
        # Traefik keeps exporting the expiry of a certificate that it has replaced, so only each host's latest counts.
        expr: max by (sans) (traefik_tls_certs_not_after) < time()
        for: 0s
        summary: A certificate has expired, and clients reject it
        runbook: docs/runbooks/alerts.md#certificateexpired
        section: "3"
      - name: CertificateRevoked
        severity: critical
        # An ACME authority moves the renewal window of a certificate that it revokes into the past.
        expr: certificate_renewal_window_end_timestamp_seconds < time()
        for: 0s
        summary: A certificate in use was revoked, or its authority wants it replaced at once
        runbook: docs/runbooks/alerts.md#certificaterevoked
        section: "3"
    section: "9"
  alertmanager:
    name: alertmanager
    image: quay.io/prometheus/alertmanager:v0.28.0
    port: 9093
    replicas: 2
    retention: 120h
    storage: 5Gi
    routes:
      - {severity: critical, receiver: critical-alerts, channels: [email, slack]}
      - {severity: warning, receiver: warning-alerts, channels: [email]}
      - {severity: info, receiver: web.hook, channels: [webhook]}
    section: "9"
  nodeExporter:
    name: node-exporter
    image: quay.io/prometheus/node-exporter:v1.9.0
    port: 9100
    section: "9"
  mysqlExporter:
    name: mysql-exporter
    image: quay.io/prometheus/mysqld-exporter:v0.17.2
    port: 9104
    section: "9"
  kubeStateMetrics:  # started for scenarios that need it, and by `sim up --with kube-state-metrics`
    name: kube-state-metrics
    image: registry.k8s.io/kube-state-metrics/kube-state-metrics:v2.20.0
    port: 8080
    section: "9"

servers:  # by kind, the servers that have no section above
  traefik:  # Open: image, port and resources, of which the document says nothing
    name: traefik
    image: traefik:v3.7.15
    port: 8443
    resources:
      requests: {memory: 64Mi, cpu: 100m}
      limits: {memory: 256Mi}
    section: "3"
  fail2ban:  # Open: image and resources, likewise. It shares Traefik's pod, bans in its packet filter, and has no port.
    name: fail2ban
    image: crazymax/fail2ban:1.1.0
    resources:
      requests: {memory: 32Mi, cpu: 50m}
      limits: {memory: 128Mi}
    section: "3"
  jaeger:  # Open: the document names neither image nor ports; these are Jaeger's own
    name: jaeger
    image: jaegertracing/jaeger:2.15.0
    port: 16686
    section: "9"
  log-agent:  # observability.fluentBit, for which syslog-ng stands in (C33). Open: the port of its metrics
    name: fluentbit
    port: 2020
    section: "9"

observability:
  serviceMonitor:
    name: e-commerce-services
    selector: {component: microservice}
    portName: metrics
    path: /metrics
    interval: 30s
    section: "9"
  grafana:
    name: grafana
    port: 3000
    replicas: 1
    storage: 10Gi
    resources:
      requests: {memory: 256Mi, cpu: 250m}
      limits: {memory: 512Mi, cpu: 500m}
    dataSources: [prometheus]  # Loki is planned
    dashboards: [e-commerce overview, per service, RabbitMQ messaging, MySQL databases, infrastructure]
    section: "9"
  jaeger:
    name: jaeger
    spans: [requests entering the gateway, service to service, context carried in RabbitMQ messages]
    section: "9"
  fluentBit:
    name: fluentbit
    kind: DaemonSet
    sources: [Laravel application logs, container output, Nginx access logs, RabbitMQ logs]
    sink: redis  # Redis Streams today; Elasticsearch or Loki are planned
    section: "9"

security:
  networkPolicies:
    defaultDeny: deny-all-default
    # The exceptions to deny-all. `resolves` marks a rule that the platform needs and the document lacks.
    rules:
      - {name: allow-dns, from: [every-pod], to: [cluster-dns], ports: [53], protocols: [UDP, TCP], section: "10"}
      - {name: allow-ingress-to-gateway, from: [ingress-controller], to: [gateway], ports: [8100], section: "10"}
      # Open: the services' own HTTP port. The gateway's is used for all.
      - {name: allow-gateway-to-services, from: [gateway], to: [microservices], ports: [8100], section: "10"}
      - {name: allow-own-database, from: [microservices], to: [own-database], ports: [3306], section: "10"}
      - {name: allow-services-to-broker, from: [microservices], to: [broker], ports: [5672], section: "10"}
      - {name: allow-gateway-to-broker, from: [gateway], to: [broker], ports: [5672], resolves: C12, section: "3"}
      - {name: allow-monitoring-scrape, from: [prometheus], to: [metrics-endpoints], ports: [9090], section: "10"}
      - {name: allow-broker-monitoring, from: [monitoring-namespace], to: [broker], ports: [15672, 15692], section: "6"}
      # The other nodes connect to a running rabbitmqctl, on the first free port from 35672. Without that, list_queues times out.
      - {name: allow-broker-cluster, from: [broker-nodes], to: [broker-nodes], ports: [25672, 4369, 35672, 35673], section: "6"}
      - {name: allow-cache-users, from: [cache-users], to: [cache], ports: [6379], resolves: C4, section: "8"}
      - {name: allow-bucket-users, from: [bucket-users], to: [object-store], ports: [9000], resolves: C4, section: "7"}
      - {name: allow-log-shipping, from: [fluentbit], to: [cache], ports: [6379], resolves: C13, section: "9"}
      - {name: allow-tracing, from: [tracing-users], to: [jaeger], ports: [4318], resolves: C13, section: "9"}
      - {name: allow-reading-traces, from: [monitoring-namespace], to: [jaeger], ports: [16686], resolves: C13, section: "9"}
      - name: allow-store-scrape  # its metrics are on the API's port; a stand-in's own port takes its place
        from: [prometheus]
        to: [object-store-metrics]
        ports: [9000]
        resolves: C28
        section: "9"
      - {name: allow-mysql-exporter, from: [mysql-exporter], to: [databases], ports: [3306], resolves: C13, section: "9"}
    section: "10"
  accessControl:
    serviceAccountPerService: true
    automountToken: false
    roles:
      - {name: developer, access: read, environments: [development, staging]}
      - {name: operator, access: full, environments: [development, staging]}
      - {name: admin, access: full, environments: [development, staging, production]}
    section: "10"
  podSecurity:
    privileged: false
    hostNamespaces: false
    readOnlyRoot: true  # "where possible"
    runAsNonRoot: true
    section: "10"
  externalSecrets:
    store: vault-backend
    backends: [HashiCorp Vault, AWS Secrets Manager, Azure Key Vault, Google Secret Manager]
    refreshInterval: 1h
    # Started for scenarios that need it, and by `sim up --with vault`. Open: image, port and resources.
    vault:
      name: vault
      image: hashicorp/vault:1.20.3
      port: 8200
      resources:
        requests: {memory: 64Mi, cpu: 50m}
        limits: {memory: 256Mi}
      section: "10"
    section: "10"

backups:
  environments: [production]
  interval: 1d
  target: S3 or MinIO
  retention: 30d
  pointInTimeRecovery: true
  restoreTestInterval: 30d  # monthly
  bucket: backups  # Open: the document names none
  binaryLog: true  # C6: on in these environments, whatever the databases' arguments say
  section: "5"

spread:
  overZones: true
  preferDifferentNodes: true
  databasesPinnedToZone: true
  brokerAntiAffinity: true  # section 6
  section: "12"

kustomize:
  base: k8s/base
  overlays:
    development: k8s/overlays/development
    staging: k8s/overlays/staging
    production: k8s/overlays/production
  manifests: [k8s/manifests/messaging, k8s/manifests/monitoring, k8s/manifests/security, k8s/manifests/argocd]
  section: "4"

autoscaling:
  - {service: gateway, minReplicas: 3, maxReplicas: 15, cpuPercent: 70, memoryPercent: 80, section: "12"}
  - {service: auth, minReplicas: 3, maxReplicas: 10, cpuPercent: 70, memoryPercent: 80, section: "12"}
  - {service: products, minReplicas: 3, maxReplicas: 12, cpuPercent: 70, memoryPercent: 80, section: "12"}
  - {service: orders, minReplicas: 3, maxReplicas: 10, cpuPercent: 70, memoryPercent: 80, section: "12"}
  - {service: others, minReplicas: 2, maxReplicas: 8, cpuPercent: 70, memoryPercent: 80, section: "12"}

disruptionBudgets:
  - {service: auth, minAvailable: 2, section: "12"}  # the document shows only this one; C18

gitops:
  - {environment: development, automated: false, prune: false, selfHeal: false, section: "11"}
  - {environment: staging, automated: true, prune: true, selfHeal: true, section: "11"}
  - {environment: production, automated: true, prune: true, selfHeal: true, approval: true, section: "11"}

# What a local stack (`sim up`) does not run. A cluster (`sim cluster up`) has more, as each reason says.
notSimulated:
  - name: Laravel images
    what: the gateway's and the thirteen services' own images
    reason: they are private; stand-ins implement their contract, unless the topology or `sim up` names an `image`
    section: "3"
  - name: cert-manager
    what: Let's Encrypt certificates, renewed automatically
    reason: >-
      it needs the Kubernetes API and a public host name; a local certificate authority issues the certificate, and
      Traefik gets and renews another one by ACME (sim run 'edge/certificate-*'); on a cluster a stand-in issues it
    section: "3"
  - name: External Secrets
    what: secrets synchronised from Vault every hour
    reason: >-
      it is a Kubernetes controller, so a local stack generates its own secrets; a cluster has a stand-in, or the real
      operator with sim cluster up --with external-secrets
    section: "10"
  - name: Cilium
    what: network policies at layers 3, 4 and 7, encryption in transit
    reason: the same policies are enforced at layers 3 and 4, by nftables in a local stack and by kube-router on a cluster
    section: "3"
  - name: OPA Gatekeeper
    what: admission control
    reason: >-
      a local stack has no API server; sim cluster up --with gatekeeper installs it, and the rendered manifests have
      the documented rules as a ValidatingAdmissionPolicy
    section: "3"
  - name: MinIO console
    what: web interface on port 9001
    reason: it runs only with real MinIO; an S3 stand-in has no such console
    section: "7"
  - name: Grafana
    what: dashboards over Prometheus
    reason: it only displays what Prometheus stores; sim render boards writes its dashboards
    section: "9"
  - name: kube-state-metrics
    what: metrics about Kubernetes objects
    reason: >-
      it runs on request (sim up --with kube-state-metrics), and sees pods, Deployments and StatefulSets only; otherwise
      the alert sink counts the restarts of containers in its place
    section: "9"
  - name: ArgoCD
    what: synchronisation from Git, one application per environment
    reason: it needs the Kubernetes API; sim render kustomize writes its Applications, and on a cluster a stand-in syncs them
    section: "11"
  - name: HPA and PDB
    what: HorizontalPodAutoscaler and PodDisruptionBudget
    reason: >-
      a local stack has no Kubernetes controllers, so sim models the HPA's decisions and its drains respect the PDB; on
      a cluster (sim cluster up) the real controllers act on both
    section: "12"

# Where the document disagrees with itself or with today's software, and what this file uses instead.
contradictions:
  - id: C1
    what: >-
      One shared script creates auth_db and grants it to auth_user on all eleven servers. That user exists on one of them;
      on the other ten MySQL answers error 1410 and the first start fails.
    default: Each server creates its own database and its own user.
    damage: does-not-start
    change: an init script per database
    section: "5"
  - id: C2
    what: >-
      MySQL 8.4 and later abort on --default-authentication-plugin, and MySQL 8.0, which knows it, has had no more updates
      since April 2026.
    default: The flag is passed only to a server that supports it; sim reports when it is omitted.
    section: "5"
  - id: C3
    what: >-
      The bucket table calls sav private; the setup job then opens it to anonymous download, which also lets anybody list
      each of the three buckets.
    default: Private, as in the table. The public buckets can be read, but not listed.
    damage: exposes-data
    change: keep attachments private
    section: "7"
  - id: C4
    what: Four services need Redis and three need MinIO, but no rule lets either through the deny-all policy.
    default: Rules for exactly the documented users of each.
    damage: does-not-start
    change: allow Redis and MinIO access
    section: "10"
  - id: C5
    what: The development limit of 256Mi is less than a stock MySQL needs; it is OOMKilled at startup.
    default: The server's own documented limit; the environment's is applied on request and its outcome reported.
    damage: does-not-start
    change: more than 256Mi for MySQL
    section: "4"
  - id: C6
    what: Production promises point-in-time recovery, which needs the binary log that --skip-log-bin turns off.
    default: The documented flag, except in production, where the promise is kept and the binary log is on.
    damage: loses-data
    change: keep MySQL's binary log
    section: "5"
  - id: C7
    what: minio/minio:latest names no version, and its repository on Docker Hub was deleted in September 2026.
    default: Pinned mirrors first, then a stand-in that the report names.
    damage: does-not-start
    change: another registry for MinIO
    section: "7"
  - id: C8
    what: The bucket setup job carries an administrator's password in plain text, though no secret may be in Git.
    default: Credentials generated for each stack.
    damage: exposes-data
    change: no MinIO password in Git
    section: "7"
  - id: C9
    what: >-
      autoheal decides nothing for quorum queues, which elect leaders by themselves, and from RabbitMQ 4.3 on it has no
      effect at all.
    default: Set as documented, and drilled for what it does.
    section: "6"
  - id: C10
    what: >-
      Every database should have credentials of its own (auth-mysql-secret), but the ExternalSecret shown fills a single
      mysql-secret from a single entry of the vault.
    default: One secret per database, with its own user and passwords.
    section: "10"
  - id: C11
    what: >-
      The diagram groups the databases as StatefulSets while labelling each a Deployment; section 5 defines Deployments and
      lists StatefulSets as future work.
    default: Deployments of one replica.
    section: "2"
  - id: C12
    what: >-
      The gateway is said to reach every service over RabbitMQ, yet the diagram gives it no line to the broker, and the
      policies let only microservices use 5672 while allowing the gateway to call them directly.
    default: The gateway may do both.
    damage: does-not-start
    change: allow gateway to RabbitMQ
    section: "3"
  - id: C13
    what: >-
      FluentBit writes to Redis, traces go to Jaeger and the MySQL exporter logs in to every database, all across the
      boundary of the main namespace, and no rule allows any of them.
    default: One rule for each.
    damage: does-not-start
    change: allow logs, traces, exporter
    section: "9"
  - id: C14
    what: >-
      The diagram puts MinIO in e-commerce-messaging, but its manifest belongs to the base that becomes the main namespace,
      and the setup job calls it by a short name that resolves in one namespace only.
    default: e-commerce-messaging, and the full name everywhere.
    section: "7"
  - id: C15
    what: >-
      Queues are documented with automatic acknowledgement and with dead-letter queues for failures. A message acknowledged
      on delivery is gone when its consumer fails: it is neither redelivered nor dead-lettered.
    default: Acknowledgement after processing.
    damage: loses-data
    change: acknowledge after processing
    rendered: false  # it is in the services' code
    section: "6"
  - id: C16
    what: queue_master_locator places the masters of classic queues; every production queue here is a quorum queue.
    default: Set as documented; quorum leaders are placed by the broker's own rule.
    section: "6"
  - id: C17
    what: >-
      The broker's egress is limited to DNS and the cluster itself, which shuts out the Kubernetes API that
      rabbitmq_peer_discovery_k8s asks at a first start (before RabbitMQ 4.1) and every remote end of federation and shovel.
    default: Egress as documented; members are listed to the nodes instead of discovered.
    damage: does-not-start
    change: list RabbitMQ's peers
    section: "6"
  - id: C18
    what: >-
      A PodDisruptionBudget with minAvailable 2 blocks every eviction where auth has one replica (development) or two
      (staging), so no node there can be drained.
    default: The PDB is rendered only for production, which has at least three.
    damage: does-not-start
    change: no PDB below three replicas
    section: "12"
  - id: C19
    what: >-
      Redis takes its password as a command-line argument, readable in the node's process list, although secrets are meant
      to stay in secrets.
    default: The password is read from a file.
    section: "8"
  - id: C20
    what: >-
      Production promises three replicas or more of each service, but the HPA for the other services starts at
      two.
    default: The overlay's three where there is no HPA, and the HPA's bounds where there is one.
    section: "12"
  - id: C21
    what: >-
      The policies name the namespace e-commerce (deny-all, and the only source allowed to reach 5672), but every
      environment runs in a namespace of another name, where the first protects nothing and the second admits nobody.
    default: Policies follow the environment's namespace.
    damage: does-not-start
    change: fix the policies' namespace
    section: "10"
  - id: C22
    what: >-
      Production enforces the restricted Pod Security Standard, which rejects pods without an explicit security context; the
      MySQL manifest has none.
    default: The rendered pods have the securityContext that restricted requires.
    damage: does-not-start
    change: give MySQL a securityContext
    section: "10"
  - id: C23
    what: >-
      Each microservice is said to have its own database and there are thirteen, but eleven databases: messages-broker and
      the planned payments have none.
    default: Eleven.
    section: "5"
  - id: C24
    what: >-
      Self-healing in production is to wait for an approval, yet the Application shown heals automatically, and ArgoCD has
      no such approval to set.
    default: The Application is rendered as shown; kubernetes/gitops-approval tests it with and without self-heal.
    section: "11"
  - id: C25
    what: >-
      The management interface is open to the monitoring namespace alone, and also said to be reachable from outside through
      the ingress.
    default: The monitoring namespace alone.
    section: "6"
  - id: C26
    what: >-
      mysqladmin ping and redis-cli ping succeed on a server that rejects their login, so the documented probes prove that a
      process listens, not that it can be used.
    default: sim waits for a login and a response; the probes are rendered as documented.
    section: "5"
  - id: C27
    what: >-
      Product images are for browsers and attachments go through pre-signed URLs, but the store has an address inside the
      cluster only: no ingress leads to it, and no rule lets any client but three services in.
    default: URLs name the store as the cluster knows it; a local stack publishes its port for whoever follows them.
    section: "7"
  - id: C28
    what: >-
      Deny-all applies to the main namespace only, so the object store in messaging would be open to every namespace.
      Closed to all but its users, it would also be closed to Prometheus, which must scrape it and which no rule allows.
    default: Ingress from the documented users of buckets and from Prometheus, and from nobody else.
    damage: exposes-data
    change: close MinIO to other namespaces
    section: "10"
  - id: C29
    what: >-
      A queue should deliver one publisher's messages to one consumer in order. RabbitMQ before 4.3, including the documented
      version, does not always: deliveries that a fault lost in transit are fetched again and arrive in reverse order.
    default: As documented; consumers cannot rely on the order after a fault until the broker is 4.3.
    section: "6"
  - id: C30
    what: >-
      Traefik is to balance by wrr and drr, but rejects a service whose strategy is drr: version 3 knows wrr, p2c, hrw and
      leasttime.
    default: wrr, which is its own default.
    section: "12"
  - id: C31
    what: >-
      Traefik is to check the health of what it routes to, but in Kubernetes it does so for external names only; which pods
      of a Service get requests is decided by their readiness probes.
    default: The readiness probe in a cluster, Traefik's own check of the same path on a local stack.
    section: "3"
  - id: C32
    what: >-
      Fail2Ban is to ban addresses behind a load balancer. It bans in the packet filter, which sees the balancer's address
      where that opens connections of its own, and then a ban has no effect on the client.
    default: Bans hold for clients whose packets keep their address.
    section: "3"
  - id: C33
    what: >-
      FluentBit is to write every log into Redis Streams, but has no output for Redis: in a cluster it needs a plugin, or
      a relay that receives its lines by HTTP.
    default: syslog-ng, which has one, writes these streams from the same log files.
    section: "9"
  - id: C34
    what: >-
      Fail2Ban is to enforce rate limits, but it sees a request only in the access log, after the response, and can do no more
      than ban an address.
    default: Traefik's rate limit answers 429, and Fail2Ban bans a client that keeps getting that status.
    section: "3"
  - id: C35
    what: >-
      Health checks are to come before routing, but the gateway reaches the services over RabbitMQ, and a readiness probe
      takes a pod out of its Service only: a new version that is not ready still consumes its share of the requests.
    default: As documented; a service has to stay off its queue by itself until it is ready, and the stand-ins do not.
    section: "12"
  - id: C36
    what: >-
      Redis holds sessions and baskets on a data volume, but its command turns no append-only file on. A crash loses every
      write since the last snapshot, which can be an hour old.
    default: An append-only file that is synced every second, unless cache.args sets appendonly.
    damage: loses-data
    change: give Redis an append-only file
    section: "8"
