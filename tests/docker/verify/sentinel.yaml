# Three Redis pods, each with a Sentinel beside it. A pod that starts asks the Sentinels which one is the primary.
apiVersion: v1
kind: ConfigMap
metadata: {name: scripts, namespace: cache}
data:
  primary.sh: |
    primary=redis-0.redis.cache.svc.cluster.local
    own=$(hostname).redis.cache.svc.cluster.local
    for peer in 0 1 2; do
      told=$(timeout 2 redis-cli -h redis-$peer.redis -p 26379 sentinel get-master-addr-by-name main 2>/dev/null | head -n 1)
      case $told in redis-*) primary=$told ;; esac
    done
  server.sh: |
    . /scripts/primary.sh
    [ "$primary" = "$own" ] || set -- --replicaof "$primary" 6379
    exec redis-server --appendonly yes --repl-diskless-sync-delay 0 --replica-announce-ip "$own" "$@"
  watch.sh: |
    . /scripts/primary.sh
    until getent hosts "$primary"; do sleep 1; done
    printf 'sentinel %s\n' "myid $(hostname | sha1sum | cut -c -40)" 'resolve-hostnames yes' 'announce-hostnames yes' \
      "announce-ip $own" "monitor main $primary 6379 2" 'down-after-milliseconds main 2000' 'failover-timeout main 5000' > /tmp/sentinel.conf
    exec redis-sentinel /tmp/sentinel.conf
  hand-over.sh: |
    # Before a primary stops, another pod takes over.
    for attempt in $(seq 20); do
      redis-cli role | head -n 1 | grep -q master || exit 0
      redis-cli -p 26379 sentinel failover main
      redis-cli -p 26379 sentinel get-master-addr-by-name main | grep -q "$(hostname)" || exit 0
      sleep 0.5
    done
---
apiVersion: v1
kind: Service
metadata: {name: redis, namespace: cache}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app: redis}
  ports: [{name: redis, port: 6379}, {name: sentinel, port: 26379}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: redis, namespace: cache}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: redis}}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: redis, namespace: cache}
spec:
  replicas: 3
  serviceName: redis
  selector: {matchLabels: {app: redis}}
  template:
    metadata: {labels: {app: redis}}
    spec:
      volumes: [{name: scripts, configMap: {name: scripts}}]
      containers:
        - name: sentinel
          image: redis:7-alpine
          command: [sh, /scripts/watch.sh]
          ports: [{containerPort: 26379}]
          readinessProbe: {tcpSocket: {port: 26379}, periodSeconds: 1}
          lifecycle: {preStop: {exec: {command: [sh, /scripts/hand-over.sh]}}}
          volumeMounts: [{name: scripts, mountPath: /scripts}]
        - name: redis
          image: redis:7-alpine
          command: [sh, /scripts/server.sh]
          ports: [{containerPort: 6379}]
          readinessProbe:
            exec: {command: [sh, -c, "redis-cli info replication | grep -Eq 'role:master|master_link_status:up'"]}
            periodSeconds: 2
            timeoutSeconds: 10
          lifecycle: {preStop: {exec: {command: [sh, /scripts/hand-over.sh]}}}
          volumeMounts: [{name: scripts, mountPath: /scripts}, {name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
