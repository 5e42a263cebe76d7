# The same PostgreSQL twice. In the namespace faulty its data directory is an emptyDir, and in healthy a PVC.
apiVersion: v1
kind: Namespace
metadata: {name: faulty}
---
apiVersion: v1
kind: Secret
metadata: {name: db, namespace: faulty}
stringData: {password: opens-nothing-6e0d}
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: faulty}
spec: {selector: {app: db}, ports: [{port: 5432}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: faulty}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      initContainers:
        - name: data-directory
          image: busybox:1.36
          command: [sh, -c, "mkdir -p /data/postgres && chown 999:999 /data/postgres"]
          volumeMounts: [{name: data, mountPath: /data}]
      containers:
        - name: postgres
          image: postgres:17
          env:
            - {name: PGDATA, value: /data/postgres}
            - {name: POSTGRES_PASSWORD, valueFrom: {secretKeyRef: {name: db, key: password}}}
          ports: [{containerPort: 5432}]
          readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 1, timeoutSeconds: 5}
          volumeMounts: [{name: data, mountPath: /data}]
      volumes: [{name: data, emptyDir: {}}]
---
apiVersion: v1
kind: Namespace
metadata: {name: healthy}
---
apiVersion: v1
kind: Secret
metadata: {name: db, namespace: healthy}
stringData: {password: opens-nothing-6e0d}
---
apiVersion: v1
kind: Service
metadata: {name: db, namespace: healthy}
spec: {selector: {app: db}, ports: [{port: 5432}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db, namespace: healthy}
spec:
  serviceName: db
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      initContainers:
        - name: data-directory
          image: busybox:1.36
          command: [sh, -c, "mkdir -p /data/postgres && chown 999:999 /data/postgres"]
          volumeMounts: [{name: data, mountPath: /data}]
      containers:
        - name: postgres
          image: postgres:17
          env:
            - {name: PGDATA, value: /data/postgres}
            - {name: POSTGRES_PASSWORD, valueFrom: {secretKeyRef: {name: db, key: password}}}
          ports: [{containerPort: 5432}]
          readinessProbe: {tcpSocket: {port: 5432}, periodSeconds: 1, timeoutSeconds: 5}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
