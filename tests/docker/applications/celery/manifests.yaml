apiVersion: v1
kind: Secret
metadata: {name: broker}
stringData: {password: $password, url: "amqp://shop:$password@broker:5672//"}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      containers:
        - name: web
          image: example.org/application:1
          command: [gunicorn, --bind, ":8000", --threads, "4", "tasks:web"]
          env: [{name: BROKER_URL, valueFrom: {secretKeyRef: {name: broker, key: url}}}]
          ports: [{containerPort: 8000}]
          readinessProbe: {tcpSocket: {port: 8000}, periodSeconds: 1}
          lifecycle: {preStop: {sleep: {seconds: 5}}}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec:
  selector: {app: web}
  ports: [{port: 80, targetPort: 8000}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: worker}
spec:
  selector: {matchLabels: {app: worker}}
  template:
    metadata: {labels: {app: worker}}
    spec:
      containers:
        - name: worker
          image: example.org/application:1
          command: [python3, -m, celery, --app, "tasks:queue", worker, --concurrency, "2", --without-mingle, --without-gossip]
          env:
            - {name: BROKER_URL, valueFrom: {secretKeyRef: {name: broker, key: url}}}
            - {name: REDIS_HOST, value: store}
            - {name: ACKS_LATE, value: "true"}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: broker}
spec:
  serviceName: broker
  selector: {matchLabels: {app: broker}}
  template:
    metadata: {labels: {app: broker}}
    spec:
      containers:
        - name: rabbitmq
          image: rabbitmq:3.12-management
          env:
            - {name: RABBITMQ_DEFAULT_USER, value: shop}
            - {name: RABBITMQ_DEFAULT_PASS, valueFrom: {secretKeyRef: {name: broker, key: password}}}
          readinessProbe: {tcpSocket: {port: 5672}, periodSeconds: 1}
          volumeMounts: [{name: data, mountPath: /var/lib/rabbitmq/mnesia}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 5Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: broker}
spec:
  selector: {app: broker}
  ports: [{port: 5672}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: store}
spec:
  serviceName: store
  selector: {matchLabels: {app: store}}
  template:
    metadata: {labels: {app: store}}
    spec:
      containers:
        - name: redis
          image: redis:7-alpine
          args: [--appendonly, "yes", --appendfsync, always]
          readinessProbe: {tcpSocket: {port: 6379}, periodSeconds: 1}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: v1
kind: Service
metadata: {name: store}
spec:
  selector: {app: store}
  ports: [{port: 6379}]
