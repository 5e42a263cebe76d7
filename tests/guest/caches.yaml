# A Redis that keeps its data and stays within its memory limit, its client, and a Redis that outgrows the same limit.
apiVersion: v1
kind: Service
metadata: {name: bounded, namespace: default}
spec: {selector: {app: bounded}, ports: [{port: 6379}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: bounded, namespace: default}
spec:
  serviceName: bounded
  selector: {matchLabels: {app: bounded}}
  template:
    metadata: {labels: {app: bounded}}
    spec:
      containers:
        - name: redis
          image: redis:7
          args: [redis-server, --appendonly, "yes", --appendfsync, always, --maxmemory, 16mb]
          ports: [{containerPort: 6379}]
          readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 2, timeoutSeconds: 10}
          resources: {limits: {memory: 64Mi}}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: default}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
        - name: web
          image: busybox:1.36
          command: [sh, -c, "echo ok > /var/www/index.html && exec httpd -f -p 8080 -h /var/www"]
          env: [{name: REDIS_HOST, value: bounded}]
          ports: [{containerPort: 8080}]
          readinessProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 2, timeoutSeconds: 10}
          livenessProbe: {httpGet: {path: /, port: 8080}, periodSeconds: 4, timeoutSeconds: 10, failureThreshold: 1}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: default}
spec: {selector: {app: web}, ports: [{port: 8080}]}
---
apiVersion: v1
kind: Namespace
metadata: {name: faulty}
---
apiVersion: v1
kind: Service
metadata: {name: unbounded, namespace: faulty}
spec: {selector: {app: unbounded}, ports: [{port: 6379}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: unbounded, namespace: faulty}
spec:
  selector: {matchLabels: {app: unbounded}}
  template:
    metadata: {labels: {app: unbounded}}
    spec:
      containers:
        - name: redis
          image: redis:7
          args: [redis-server, --save, ""]
          ports: [{containerPort: 6379}]
          readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 2, timeoutSeconds: 10}
          resources: {limits: {memory: 64Mi}}
